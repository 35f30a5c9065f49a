/** Machines by key, whose state outlives every process. */
import type { AnyActorLogic, SnapshotFrom } from 'xstate';
import { type ActorInternals, ActorsOwner } from '../actors/actor-owners.ts';
import type { Actors } from '../actors/actors.ts';
import type { EntityRef } from '../actors/refs/entity-ref.ts';
import type { MessageOf } from '../actors/refs/messages.ts';
import { DURABLE, FIXED } from '../limits.ts';
import { checkXState } from '../xstate/probe.ts';
import { prepareMachine } from './executor/logic/prepare-machine.ts';
import { EntityService } from './mesh/entity-service.ts';
import { checkEntityOptions, checkKey, type EntityOptions } from './options.ts';

/** `Cluster`, or a cluster returned by `createCluster()`. */
export interface EntityCluster {
  readonly actors: ActorsOwner;
  roundTrip(target: string, options?: { readonly timeoutMs?: number }): Promise<number>;
}

/** The stored state of an entity. An object with the `id` stands for each of its own actors. */
export type EntityState<TMachine extends AnyActorLogic = AnyActorLogic> = Readonly<
  Pick<
    SnapshotFrom<TMachine>,
    Extract<keyof SnapshotFrom<TMachine>, 'status' | 'value' | 'context' | 'output' | 'error'>
  >
> & {
  /** Why the entity is halted or unreadable. Missing while it works. */
  readonly halted?: string;
};

export interface Entities<TMachine extends AnyActorLogic = AnyActorLogic> {
  /** Resolves when this node knows which nodes serve which entities. */
  readonly started: Promise<void>;
  /** Starts nothing: an entity starts with its first event. */
  get(key: string): EntityRef<MessageOf<TMachine>, EntityState<TMachine>>;
  /** Lets a halted entity continue. @throws EntityError */
  retry(key: string): Promise<void>;
  /** Removes an entity and its state. @throws EntityError */
  forget(key: string): Promise<void>;
  /** Hands the entities of this node to the remaining nodes, like `Cluster.stop()`. */
  stop(): Promise<void>;
}

const services = new WeakMap<Actors, EntityService>();

/**
 * Entities of a kind. Each entity runs on exactly one node, and gets events from any node, by its
 * key.
 *
 * @throws InvalidEntityOptionError, UnstorableMachineError, UnsupportedXStateError
 */
export function entities<TMachine extends AnyActorLogic>(
  cluster: EntityCluster,
  options: EntityOptions<TMachine>,
): Entities<TMachine> {
  const internals = checkEntityOptions(ActorsOwner.internals(cluster?.actors), options);
  const { name, machine, store } = options;
  if (machine !== undefined) checkXState();
  const service = serviceOf(cluster, internals);
  const started =
    machine === undefined || store === undefined
      ? service.started()
      : service.serve(
          {
            name,
            machine: prepareMachine(machine, name),
            version: options.version ?? 1,
            migrations: options.migrate ?? {},
            input: options.input ?? ((key) => ({ key })),
            idleMs: options.idleMs ?? DURABLE.idleMs,
            forgetAfterMs: options.forgetAfterMs === undefined ? null : kept(options.forgetAfterMs),
            onceForMs: kept(options.onceForMs ?? DURABLE.onceForMs),
            handOverMs: Math.min(options.handOverMs ?? DURABLE.handOverMs, FIXED.maxTimerMs),
            maxAwake: options.maxAwake ?? Number.POSITIVE_INFINITY,
            keepAwake: new Set(options.keepAwake),
          },
          store,
        );
  // Without an `await`, the first event reports the failure.
  started.catch(() => {});
  return {
    started,
    get: (key) => service.refTo(name, checkKey(key)) as ReturnType<Entities<TMachine>['get']>,
    retry: async (key) => service.router.order(name, checkKey(key), 'retry'),
    forget: async (key) => service.router.order(name, checkKey(key), 'forget'),
    stop: () => service.stop(name),
  };
}

/** The service shared by all kinds of a cluster object. */
export function serviceOf(cluster: EntityCluster, internals: ActorInternals): EntityService {
  const { actors } = internals;
  const service =
    services.get(actors) ??
    new EntityService({ ...internals, probe: (node) => answers(cluster, node) });
  services.set(actors, service);
  return service;
}

/** `Infinity` is no date that a store can hold. */
function kept(ms: number): number {
  return Math.min(ms, DURABLE.maxKeptMs);
}

/** False only if the address of the node refuses connections. */
async function answers(cluster: EntityCluster, node: string): Promise<boolean> {
  try {
    await cluster.roundTrip(node, { timeoutMs: 500 });
    return true;
  } catch (error) {
    return Reflect.get(Object(error), 'reason') !== 'refused';
  }
}
