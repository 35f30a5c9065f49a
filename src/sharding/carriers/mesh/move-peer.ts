/** The messages with which two endpoints move shards, and the queue that paces them. */
import * as v from 'valibot';
import type { Association } from '../../../actors/association/association.ts';
import { type Pause, pauseBefore } from '../../../actors/association/planned.ts';
import type { SavedState, StateCodec } from '../../../actors/moving/state-codec.ts';
import { MOVES } from '../../../limits/moves.ts';
import { SHARDING } from '../../../limits/sharding.ts';
import type { Clock } from '../../../ports.ts';
import { KIND, sendData, type Target } from './frames.ts';
import { LOSSES } from './move-reports.ts';

const COUNT = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const SHARD = v.pipe(COUNT, v.maxValue(SHARDING.maxShards - 1));

export const MOVE_MESSAGE = v.variant('type', [
  // The sender owns the shard. The receiver answers with its states, and then `released`.
  v.object({ type: v.literal('claim'), shard: SHARD, claim: COUNT }),
  // The sender has released the shard. The receiver answers its open claim at once.
  v.object({ type: v.literal('unclaim'), shard: SHARD }),
  v.object({
    type: v.literal('state'),
    shard: SHARD,
    key: v.pipe(v.string(), v.nonEmpty()),
    bytes: v.custom<Uint8Array>((value) => value instanceof Uint8Array),
    ageMs: v.pipe(v.number(), v.finite(), v.minValue(0)),
  }),
  // `keys` had a handler on the sender. Null stands for all keys of the shard.
  v.object({
    type: v.literal('released'),
    shard: SHARD,
    claim: COUNT,
    keys: v.nullable(v.array(v.string())),
    // The node to which the sender has just passed the shard. The receiver may not know it yet.
    passedTo: v.optional(v.pipe(v.string(), v.maxLength(1_024))),
  }),
  // Confirms a `state`, so that a stopping node knows when it may leave.
  v.object({ type: v.literal('taken'), shard: SHARD, key: v.string() }),
]);

export type MoveMessage = v.InferOutput<typeof MOVE_MESSAGE>;

export interface PeerHost {
  readonly clock: Clock;
  readonly codec: StateCodec;
  /** The number of this transport's endpoint. */
  readonly from: number;
  readonly maxBytes: number;
  lost(key: string, cause: unknown): void;
}

/** An endpoint of another node that takes part in moves. */
export class MovePeer implements Target {
  readonly association: Association;
  readonly number: number;
  /** The shards of its last announcement. Null before the first one. */
  shards: ReadonlySet<number> | null = null;
  /** When its last state arrived. */
  lastStateAt = Number.NEGATIVE_INFINITY;
  /** The keys of the states that it has not confirmed yet, by shard. */
  readonly unconfirmed = new Map<number, Set<string>>();
  /** When it stopped announcing each shard that it has served. */
  readonly #releasedAt = new Map<number, number>();
  readonly #host: PeerHost;
  readonly #queue = new Set<MoveMessage>();
  readonly #retry: Pause;
  #bytes = 0;

  constructor({ association, number }: Target, host: PeerHost) {
    this.association = association;
    this.number = number;
    this.#host = host;
    this.#retry = pauseBefore(() => this.#flush(), host.clock, MOVES.pollMs);
  }

  announced(shards: ReadonlySet<number>): void {
    const now = this.#host.clock.now();
    for (const shard of this.shards ?? []) {
      if (!shards.has(shard) && shard < SHARDING.maxShards) this.#releasedAt.set(shard, now);
    }
    this.shards = shards;
  }

  /** Whether it has announced the shard at any time from `since` on. */
  hasServed(shard: number, since: number): boolean {
    return this.shards?.has(shard) || (this.#releasedAt.get(shard) ?? -Infinity) >= since;
  }

  send(message: MoveMessage): void {
    const bytes = this.#bytes + sizeOf(message);
    if (bytes > MOVES.maxWaitingStateBytes) return this.#drop(message);
    this.#bytes = bytes;
    if (this.#queue.add(message).size === 1) this.#flush();
  }

  sendState(shard: number, key: string, { bytes, savedAt }: SavedState): void {
    this.unconfirmed.set(shard, (this.unconfirmed.get(shard) ?? new Set()).add(key));
    this.send({ type: 'state', shard, key, bytes, ageMs: this.#host.clock.now() - savedAt });
  }

  confirmed(shard: number, key: string): void {
    const keys = this.unconfirmed.get(shard);
    if (keys?.delete(key) && keys.size === 0) this.unconfirmed.delete(shard);
  }

  /** Reports the unconfirmed states with this cause. */
  close(cause: string): void {
    this.#retry.stop();
    for (const keys of this.unconfirmed.values())
      for (const key of keys) this.#host.lost(key, cause);
  }

  /** Leaves room in the link's send queue, which the requests and replies need too. */
  #flush(): void {
    const { codec, from, maxBytes } = this.#host;
    for (const message of this.#queue) {
      const { outbox } = this.association;
      if (outbox === null) return;
      if (outbox.isBusy) return this.#retry.plan();
      this.#queue.delete(message);
      this.#bytes -= sizeOf(message);
      try {
        const bytes = codec.write(message, SHARDING.maxPayloadBytes);
        sendData(this, bytes, maxBytes, (ahead, last) => [KIND.move, from, last, ahead], false);
      } catch {
        this.#drop(message);
      }
    }
  }

  /** Without any message but a state, a claim times out, which its node reports. */
  #drop(message: MoveMessage): void {
    if (message.type !== 'state') return;
    this.confirmed(message.shard, message.key);
    this.#host.lost(message.key, LOSSES.full);
  }
}

function sizeOf(message: MoveMessage): number {
  const keyLength = 'key' in message ? message.key.length : 0;
  return MOVES.entryBytes + keyLength + (message.type === 'state' ? message.bytes.length : 0);
}
