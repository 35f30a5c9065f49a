/** The ownership messages that nodes exchange. They are plain data, and may be lost. */
import * as v from 'valibot';
import type { LeaseId, ShardClaim } from '../store/entity-store.ts';

const natural = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

const isNatural = (value: unknown) => Number.isSafeInteger(value) && (value as number) >= 0;
/**
 * Validates a `[kind, shard, epoch]` tuple without copying it. A Valibot schema would copy each
 * tuple, and a message can contain thousands.
 */
const isClaim = (each: unknown) =>
  Array.isArray(each) && typeof each[0] === 'string' && isNatural(each[1]) && isNatural(each[2]);

const queue = { life: natural, kind: v.string(), limit: v.string() };

const MESSAGE = v.variant('type', [
  /**
   * Announces the sender's lease id (`life`), which is null while the sender is joining. The
   * receiver answers with its own `hello`, unless `isReply` is set. `isAway` means that the sender
   * cannot reach the store, so its lease may have ended long ago.
   */
  v.object({
    type: v.literal('hello'),
    life: v.nullable(natural),
    isReply: v.boolean(),
    isAway: v.optional(v.boolean()),
  }),
  /**
   * Announces that the lease `life` owns these shards. Each tuple is a kind, a shard number, and
   * the epoch at which the lease got the shard.
   */
  v.object({
    type: v.literal('owner'),
    life: natural,
    shards: v.custom<[string, number, number][]>((all) => Array.isArray(all) && all.every(isClaim)),
  }),
  /** The holder of the lease `life` is handing its shards over, and accepts no new ones. */
  v.object({ type: v.literal('leaving'), life: natural }),
  v.object({ type: v.literal('ended'), life: natural }),
  /**
   * The sender suspects that the holder of the lease `life` is dead. A holder that gets this
   * message renews its lease rapidly, to show that it is alive.
   */
  v.object({ type: v.literal('suspected'), life: natural }),
  /**
   * Steps are waiting on the sender, because it has reached the `perNode` bound of a limit.
   * `priority` and `queuedAt` describe the first waiting step.
   */
  v.object({ type: v.literal('backlog'), ...queue, priority: natural, queuedAt: v.number() }),
  /**
   * The reply to `backlog`: the sender has capacity for `count` of the waiting steps, and asks for
   * their shards.
   */
  v.object({ type: v.literal('steal'), ...queue, count: natural }),
]);

export type OwnershipMessage = v.InferOutput<typeof MESSAGE>;

/** Parses a message. Returns null if it is malformed, or of a type from a later release. */
export function readMessage(value: unknown): OwnershipMessage | null {
  const result = v.safeParse(MESSAGE, value);
  return result.success ? result.output : null;
}

export function ownerMessage(leaseId: LeaseId, shards: readonly ShardClaim[]): OwnershipMessage {
  return {
    type: 'owner',
    life: leaseId,
    shards: shards.map((each) => [each.kind, each.shard, each.epoch]),
  };
}
