/** The values that nodes exchange about rooms. Each is validated on arrival. */

import * as v from 'valibot';
import type { AnyStateMachine } from 'xstate';
import { Ref } from '../actors/refs/ref.ts';
import type { Delivered } from '../errors/actors.ts';
import { type EntityErrorReason, isEntityErrorReason } from '../errors/durable.ts';
import { describeSite } from '../errors/throw-site.ts';
import { isPlain } from '../fields.ts';
import { LISTS } from '../limits/durable.ts';
import { ROOMS } from '../limits/rooms.ts';
import type { Expectation } from '../sharding/live/expectation.ts';
import type { LiveState } from '../sharding/live/live-kind.ts';

const COUNT = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const BYTES = v.custom<Uint8Array>((value) => value instanceof Uint8Array);
const SHARDS = v.pipe(v.array(COUNT), v.maxLength(ROOMS.shards));

export const STATE = v.object({
  status: v.picklist(['active', 'done']),
  value: v.union([v.string(), v.custom<object>(isPlain)]),
  context: v.optional(v.unknown()),
  output: v.optional(v.unknown()),
});
export type State = v.InferOutput<typeof STATE>;

/**
 * The data of each request, wrapped in an array so that a value of null can be distinguished from
 * bytes that could not be decoded.
 */
export const REQUEST = v.custom<readonly [unknown]>(Array.isArray);

export const QUERY = v.object({
  shards: SHARDS,
  states: v.array(v.string()),
  after: v.string(),
  limit: v.pipe(COUNT, v.minValue(1), v.maxValue(LISTS.maxPageItems)),
});
export type Query = v.InferOutput<typeof QUERY>;

/**
 * What a subscriber gets: the random id of the room's creation, its revision and its state. A key
 * without a room has no id, and a deleted room has no state. The machine's version and its named
 * delays follow.
 *
 * A receiver that has named a stamp may also get the stamp of this context, and the patches that
 * lead to it, in which case the state has no context.
 */
export const UPDATE = v.tuple([
  v.nullable(v.number()),
  COUNT,
  v.optional(STATE),
  v.optional(v.string()),
  v.optional(v.array(v.object({ name: v.string(), due: v.number() }))),
  v.optional(COUNT),
  v.optional(v.array(BYTES)),
]);
export type Update = readonly [
  id: number | null,
  revision: number,
  state: State | undefined,
  version: string | undefined,
  delays: LiveState['delays'] | undefined,
  stamp?: number | undefined,
  patches?: readonly Uint8Array[] | undefined,
];

export function versionOf(machine: AnyStateMachine): string {
  return String(machine.version ?? '');
}

/**
 * Converts an update to the state that `chartmesh/web` uses. If the update has no machine version,
 * the number 0 is used, which never equals the version of the handler's rules, since that is a
 * string.
 */
export function stateIn(update: Update | undefined): LiveState | null {
  if (!update) return null;
  const [id, revision, state, version = 0, delays = []] = update;
  return state ? { state, life: String(id), revision, version, delays } : null;
}

export const ASK_IF = v.object({
  event: v.unknown(),
  once: v.optional(v.string()),
  by: v.optional(v.string()),
  /** The stamp of the context that the sender has. */
  has: v.optional(COUNT),
  // The fields are not validated, because a field of the wrong type simply fails to match the
  // room's state.
  expect: v.custom<Expectation>((value) => value === false || isPlain(value)),
});
export type AskIf = v.InferOutput<typeof ASK_IF>;

/** The result of each type of request. */
export const RESULTS = {
  ask: v.unknown(),
  /** The web handler's conditional `ask`. */
  askIf: v.tuple([v.unknown(), v.optional(UPDATE)]),
  /** The web handler's read of a room's state, which does not reset the room's idle time. */
  read: v.optional(UPDATE),
  /** The handler's `create`. */
  open: UPDATE,
  create: v.undefined(),
  /** A `create` with `replaceFinished`. */
  replace: v.undefined(),
  forget: v.undefined(),
  snapshot: v.optional(STATE),
  find: v.custom<Ref>((value) => value instanceof Ref),
  list: v.object({
    /** Those of the requested shards for which the node answers. */
    shards: SHARDS,
    /** The key and the encoded state of each room, ordered by key. */
    items: v.pipe(v.array(v.tuple([v.string(), BYTES])), v.maxLength(LISTS.maxPageItems)),
    /** Whether further rooms did not fit into the reply. */
    isCut: v.boolean(),
    /** The requested states that the node's machine lacks. */
    unknownStates: v.array(v.string()),
  }),
};
export type RequestType = keyof typeof RESULTS;
export type Result<TType extends RequestType> = v.InferOutput<(typeof RESULTS)[TType]>;

export const FAILURE = v.object({
  reason: v.custom<EntityErrorReason>(isEntityErrorReason),
  delivered: v.picklist(['no', 'yes', 'maybe']),
  cause: v.optional(v.unknown()),
  /** Where the machine has thrown, since `cause` loses its stack. */
  site: v.optional(v.string()),
});
export type Failure = v.InferOutput<typeof FAILURE>;

export type Outcome = [result: unknown] | Failure;
export type Answer = Outcome | Promise<Outcome>;

export function failure(
  reason: EntityErrorReason,
  cause?: unknown,
  delivered: Delivered = 'no',
): Failure {
  return { reason, delivered, cause: typeof cause === 'string' ? new Error(cause) : cause };
}

/** The failure of a machine that has thrown `error` on an event of this type. */
export function threw(error: unknown, eventType: string, delivered: Delivered = 'no'): Failure {
  return { ...failure('threw', error, delivered), site: describeSite(eventType, error) };
}

/** A room on its way to the next owner. It has either a running machine or a final state. */
export const MOVED = v.object({
  id: v.number(),
  revision: COUNT,
  unusedMs: v.pipe(v.number(), v.finite()),
  input: BYTES,
  machine: v.union([BYTES, STATE]),
  version: v.optional(v.string()),
  presenceRevisions: v.optional(COUNT),
  /**
   * The room's `RECEIPTS`. They are encoded separately, so that they count as one value against the
   * limit on values in a message.
   */
  receipts: v.optional(BYTES),
});

/**
 * The stored outcome of one event from a web page, as it moves with its room. The items are the
 * hashes of the caller, the idempotency key and the event, the time until it expires, and the
 * outcome.
 */
const RECEIPT = v.tuple([
  v.string(),
  v.string(),
  v.string(),
  v.pipe(v.number(), v.finite()),
  v.nullable(BYTES),
]);
export type MovedReceipt = v.InferOutput<typeof RECEIPT>;
export const RECEIPTS = v.pipe(v.array(RECEIPT), v.maxLength(ROOMS.maxReceipts));
