import { MOVES } from '../../../limits/moves.ts';
import { SHARDING } from '../../../limits/sharding.ts';
import type { Clock } from '../../../ports.ts';
import { type RequestFrame, remainingAfter } from '../../requests/carrier.ts';

export interface HeldFrame<TSender> {
  readonly frame: RequestFrame;
  readonly sender: TSender;
  readonly since: number;
}

/** A bounded buffer for the requests of moving shards, in their order for each shard. */
export class HeldFrames<TSender = null> {
  readonly #clock: Clock;
  readonly #byShard = new Map<number, Set<HeldFrame<TSender>>>();
  #count = 0;
  #bytes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns a function that removes the request, or null if the buffer is full. */
  add(frame: RequestFrame, sender: TSender): (() => void) | null {
    const bytes = this.#bytes + frame.data.length;
    const maxCount = frame.exchange === 0 ? SHARDING.maxWaitingNotifies : MOVES.maxHeldRequests;
    if (this.#count >= maxCount || bytes > MOVES.maxHeldBytes) return null;
    this.#count += 1;
    this.#bytes = bytes;
    const held = { frame, sender, since: this.#clock.now() };
    this.#byShard.set(frame.shard, (this.#byShard.get(frame.shard) ?? new Set()).add(held));
    return () => this.#remove(held);
  }

  /** Removes and returns the requests of a shard, with their remaining times. */
  take(shard: number): readonly HeldFrame<TSender>[] {
    const now = this.#clock.now();
    return [...(this.#byShard.get(shard) ?? [])].map((held) => {
      this.#remove(held);
      return { ...held, frame: aged(held.frame, now - held.since) };
    });
  }

  #remove(held: HeldFrame<TSender>): void {
    const { shard, data } = held.frame;
    const queue = this.#byShard.get(shard);
    if (!queue?.delete(held)) return;
    if (queue.size === 0) this.#byShard.delete(shard);
    this.#count -= 1;
    this.#bytes -= data.length;
  }
}

/** The request with what remains of its TTL and timeout after a wait. */
export function aged(frame: RequestFrame, waitedMs: number): RequestFrame {
  const ttlMs = remainingAfter(frame.ttlMs, waitedMs);
  return { ...frame, ttlMs, timeoutMs: remainingAfter(frame.timeoutMs, waitedMs) };
}
