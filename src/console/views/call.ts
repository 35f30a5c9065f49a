/** The request and the shared services that the console passes to each of its views and actions. */

import type { Chart } from '../../inventory/chart.ts';
import type { Observer } from '../../operations/aftermath.ts';
import { NotKnownError } from '../../operations/inventory/not-known.ts';
import { silentIn } from '../../operations/inventory/totals.ts';
import { redactedSender } from '../../redaction/redacted-text.ts';
import { Refusal } from '../../web/refusal.ts';
import { type ConsoleUser, senderOf } from '../access/user.ts';
import type { MachineTotal } from '../problems/source.ts';
import { kindOf, type Place } from '../protocol/place.ts';
import type { Missing, Sender } from '../protocol/views.ts';
import type { Blockers } from './blockers.ts';
import { unservedKinds } from './queue.ts';
import type { Scene, World } from './world.ts';

export interface Call {
  readonly world: World;
  readonly blockers: Blockers;
  readonly scene: Scene;
  readonly user: ConsoleUser;
  /**
   * The parameters of the request. The handler has already checked that the user may see
   * `place.machine`.
   */
  readonly place: Place;
}

/**
 * A long timeout for the lists and counts of a store, which are slower than reading a node's
 * memory.
 */
export const PATIENTLY = { timeoutMs: 10_000 };

export function totalOf({ scene }: Call, machine: string | undefined): MachineTotal | undefined {
  return scene.counts.machines.find((each) => each.machine === machine);
}

/** @throws NotKnownError if none of the machine's nodes answers */
export async function chartOf({ world }: Call, total: MachineTotal): Promise<Chart> {
  const chart = await world.source.chart(total);
  if (chart) return chart;
  throw new NotKnownError(`the chart of ${total.machine}`, total.nodes);
}

/**
 * Returns the kind that the request's parameter `machine` names, with its counts and its public
 * API.
 *
 * @throws Refusal if `machine` is not a kind of entities, and Error if no node serves the kind
 */
export async function kindIn(call: Call) {
  const kind = kindOf(call.place.machine);
  const total = totalOf(call, call.place.machine);
  if (kind === undefined) throw new Refusal('bad_request');
  if (!total) throw new Error(`no node serves the kind ${kind}`);
  return { kind, total, handle: await call.world.handleOf(kind) };
}

/** Like `kindIn`, but also returns the parameter `key`, for a request that must name one entity. */
export async function entityIn(call: Call) {
  const { key } = call.place;
  if (key === undefined) throw new Refusal('bad_request');
  return { ...(await kindIn(call)), key };
}

/**
 * The response for a machine that no node has reported.
 *
 * @throws NotKnownError if a node that has not answered may have it
 */
export function missingMachine({ scene, place }: Call): Missing {
  const silent = silentIn(scene.counts.nodes);
  if (silent.length > 0) throw new NotKnownError(place.machine ?? '', silent);
  const unserved = unservedKinds(scene).find(({ machine }) => machine === place.machine);
  return { isMissing: true, ...(unserved && { unserved }) };
}

export function senderIn(call: Call, by: string | null | undefined): Sender {
  const sender = senderOf(call.user, by, (kind) => totalOf(call, `entity:${kind}`) !== undefined);
  return typeof sender === 'string' ? redactedSender(sender, call.world.isSecret) : sender;
}

export function observerOf({ world }: Call): Observer {
  return { clock: world.clock, handleOf: (kind) => world.handleOf(kind) };
}
