/**
 * Resolves the target of a command: an actor by its name or number, or an entity by kind and key.
 */
import { ActorsOwner } from '../../actors/actor-owners.ts';
import type { AskOptions } from '../../actors/association/association.ts';
import { isActorName } from '../../actors/names/entry.ts';
import type { EntityAskOptions, EntityRef } from '../../actors/refs/entity-ref.ts';
import { Ref } from '../../actors/refs/ref.ts';
import type { LocalCluster } from '../../api/cluster.ts';
import { announcedKinds, entities } from '../../durable/entities.ts';
import { checkKey } from '../../durable/entity/kind/checked-strings.ts';
import { shortened } from '../../errors/short-text.ts';
import { preview } from '../../errors.ts';
import { KEYED } from '../../inventory/machine-id.ts';
import { NodeId } from '../../membership/node-id.ts';
import { type Handle, handleOf } from '../../operations/handles.ts';
import { type Numbered, readNumbered } from '../../operations/inventory/ids.ts';
import { NotKnownError } from '../../operations/inventory/not-known.ts';
import { InventoryReader } from '../../operations/inventory/reader.ts';
import { silentIn } from '../../operations/inventory/totals.ts';
import { quoted } from '../../support/shell.ts';
import { NotFoundError, UsageError } from '../terminal/failures.ts';
import type { BaseCall } from './call.ts';
import { findNode } from './nodes.ts';
import { findRoom, IsRoomError } from './room-target.ts';

export interface Target {
  readonly ref: Ref | EntityRef;
  /** Resolves when the event has reached the actor's node, or, for an entity, when it is stored. */
  deliver(event: unknown, options: EntityAskOptions): Promise<void>;
  /** Missing for an actor. */
  readonly entity?: { readonly ref: EntityRef };
}

export async function findTarget(
  guest: LocalCluster,
  text: string,
  options: AskOptions,
): Promise<Target> {
  const ref = await findActor(guest, text, options);
  if (ref === undefined) {
    const entity = await findEntity(guest, text, options).catch(async (error: unknown) => {
      if (error instanceof IsRoomError) throw error;
      if (!(error instanceof NotFoundError && (await isKeyed(guest, text, options)))) throw error;
      const hint = `This machine is run by \`actorHandler\`. To see its state, run: chartmesh show ${quoted(text)}`;
      throw new NotFoundError(error.message, hint);
    });
    return { ...entity, entity };
  }
  return {
    ref,
    deliver: async (event, { timeoutMs }) => {
      ref.send(event);
      // The node reads messages in order, so the reply to this dummy request proves that the event
      // has arrived.
      await guest.actors.whereis('any name', { on: ref.nodeId, timeoutMs });
    },
  };
}

async function isKeyed(guest: LocalCluster, text: string, options: AskOptions): Promise<boolean> {
  if (!text.includes('/')) return false;
  const { machines } = await new InventoryReader(guest).running(options);
  return machines.some(({ machine }) => (KEYED + text).startsWith(`${machine}/`));
}

/**
 * A registered name takes precedence. `KIND/NUMBER` is taken for an actor only if no entity kind
 * has that name, because the key of an entity may be a number too.
 */
async function findActor(guest: LocalCluster, text: string, options: AskOptions) {
  const named = isActorName(text) ? guest.actors.whereis(text) : undefined;
  const numbered = readNumbered(text);
  if (named || !numbered) return named;
  const isEntity = (await announcedKinds(guest)).some((kind) => text.startsWith(`${kind}/`));
  return isEntity ? undefined : findNumbered(guest, numbered, options);
}

/**
 * Finds a spawned actor by the id that `ls actors` prints. Resolves to undefined when no node has
 * actors of the kind.
 */
async function findNumbered(
  guest: LocalCluster,
  { kind, number, at }: Numbered,
  options: AskOptions,
): Promise<Ref | undefined> {
  const [id, machine] = [`${kind}/${number}`, `actor:${kind}`];
  const reader = new InventoryReader(guest);
  const { machines, nodes } = await reader.running(options);
  if (!machines.some((each) => each.machine === machine)) return undefined;
  const only = at === undefined ? undefined : findNode(guest, at);
  // A node that did not answer may have an actor with the same number, and the event may be meant
  // for that actor.
  const silent = silentIn(nodes).filter((node) => node === (only ?? node));
  if (silent.length > 0) throw new NotKnownError(id, silent);
  const views = await reader.find(number, { ...options, machines: [machine], node: only });
  if (views.length > 1) {
    const ids = views.map(({ node }) => `${id}@${node}`).sort();
    throw new NotFoundError(`several nodes have ${id}`, `Name one: ${ids.join(', ')}.`);
  }
  const nodeId = NodeId.tryParse(views[0]?.node);
  const actors = ActorsOwner.internals(guest.actors)?.actors;
  const run = nodeId && actors?.node.association(nodeId);
  if (actors && run) return new Ref(actors, run.nodeId, run.uid, Number(number));
  const hint = 'It may have ended. Run `chartmesh ls actors` to list the running actors.';
  throw new NotFoundError(`there is no ${id}${only ? ` on ${only}` : ''}`, hint);
}

/** @throws NotFoundError, InvalidEntityOptionError */
export function entityIn(text: string): { readonly kind: string; readonly key: string } {
  const slash = text.indexOf('/');
  if (slash < 1) {
    const hint =
      'Run `chartmesh ls names` to list the names. Write an entity as KIND/KEY, such as orders/o-17. A KIND alone needs a filter.';
    throw new NotFoundError(`no actor has the name ${text}`, hint);
  }
  return { kind: text.slice(0, slash), key: checkKey(text.slice(slash + 1)) };
}

/**
 * Checks that `text` has the form KIND/KEY, for commands that do not accept actors.
 *
 * @throws UsageError, InvalidEntityOptionError
 */
export function checkEntity(text: string, command: string): void {
  if (text.indexOf('/') < 1) {
    throw new UsageError(`${command} takes an entity, such as orders/o-17, got ${preview(text)}`);
  }
  entityIn(text);
}

export async function findEntity(guest: LocalCluster, text: string, lookup?: AskOptions) {
  const { kind, key } = entityIn(text);
  const handle = await entitiesOf(guest, kind).catch(async (error: unknown) => {
    const room = error instanceof NotFoundError && (await findRoom(guest, kind, key, lookup));
    throw room ? new IsRoomError(room) : error;
  });
  return {
    ref: entities(guest, { name: kind }).get(key),
    deliver: (event: unknown, options: EntityAskOptions) => handle.deliver(key, event, options),
    handle,
  };
}

/**
 * The author that the history records for an operation. The user name comes from environment
 * variables, and is not verified.
 */
export function operatorOf({ around: { env } }: BaseCall): string {
  const user = env.SUDO_USER || env.USER || env.USERNAME;
  return user ? `chartmesh:${shortened(user, 64)}` : 'chartmesh';
}

/**
 * Like `handleOf`, for a kind that some node serves.
 *
 * @throws NotFoundError
 */
export async function entitiesOf(guest: LocalCluster, name: string): Promise<Handle> {
  const handle = handleOf(guest, name);
  const kinds = await announcedKinds(guest);
  if (kinds.includes(name)) return handle;
  const hint =
    kinds.length > 0 ? `They serve ${kinds.join(', ')}.` : 'The nodes serve no entities.';
  throw new NotFoundError(`no node serves entities of the kind ${name}`, hint);
}
