/**
 * The order in which the calls of a node's line start. That is the order of their arrival, because
 * programs rely on it, also between calling nodes. The only exception keeps one node's backlog from
 * starving the others: a node whose oldest call is urgent shares the time equally with the node
 * that has the oldest call of all. Equal numbers of calls would favour the slow ones.
 */

import { isUrgent } from '../load/overload.ts';
import type { Clock } from '../ports.ts';
import { CallQueue, type QueuedCall } from './call-queue.ts';

/** The waiting calls of one calling node. They always start in order. */
class Lane extends CallQueue {
  /** The time that its calls have used. Of the lanes that share, the one with the least is next. */
  usedMs = 0;
  readonly #removed: (call: QueuedCall, bytes: number) => void;

  constructor(removed: (call: QueuedCall, bytes: number) => void) {
    super();
    this.#removed = removed;
  }

  override remove(call: QueuedCall): void {
    const { bytes } = this;
    super.remove(call);
    this.#removed(call, bytes - this.bytes);
  }
}

export class CallOrder {
  bytes = 0;
  readonly #clock: Clock;
  /** The lanes that have calls. */
  readonly #lanes = new Map<object, Lane>();
  /** The ends of the list of all calls, which are linked by `older` and `newer`. */
  #oldest: QueuedCall | undefined;
  #newest: QueuedCall | undefined;
  /** The shortest timeout since the line was last empty. */
  #leastTimeoutMs = Number.POSITIVE_INFINITY;
  /** A lane counts as having used at least this much, so that it saves no time while it waits. */
  #leastUsedMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(call: QueuedCall): void {
    const lane = this.#lanes.get(call.asks) ?? new Lane(this.#removed);
    if (!lane.first) this.#lanes.set(call.asks, lane);
    this.bytes -= lane.bytes;
    lane.add(call);
    this.bytes += lane.bytes;
    call.older = this.#newest;
    if (this.#newest) this.#newest.newer = call;
    else this.#oldest = call;
    this.#newest = call;
    this.#leastTimeoutMs = Math.min(this.#leastTimeoutMs, call.timeoutMs);
  }

  readonly #removed = (call: QueuedCall, bytes: number): void => {
    const { older, newer } = call;
    if (older) older.newer = newer;
    else this.#oldest = newer;
    if (newer) newer.older = older;
    else this.#newest = older;
    call.older = undefined;
    call.newer = undefined;
    this.bytes -= bytes;
    if (!this.#lanes.get(call.asks)?.first) this.#lanes.delete(call.asks);
    if (!this.#oldest) this.#leastTimeoutMs = Number.POSITIVE_INFINITY;
  };

  /** `from` limits the question to the asks of one calling node. */
  hasCallReadBy(time: number, from?: object): boolean {
    let call = from ? this.#lanes.get(from)?.first : this.#oldest;
    while (call && call.readAt > time) call = from ? call.next : call.newer;
    return call !== undefined;
  }

  /** Gives one call after another its turn. */
  runWhile(isDue: (next: QueuedCall, now: number) => boolean): void {
    let now = this.#clock.now();
    for (let lane = this.#nextLane(now); lane?.first; lane = this.#nextLane(now)) {
      if (!isDue(lane.first, now)) return;
      const startedAt = now;
      this.#leastUsedMs = Math.max(this.#leastUsedMs, lane.usedMs);
      lane.first.takeTurn();
      now = this.#clock.now();
      lane.usedMs = this.#leastUsedMs + now - startedAt;
    }
  }

  #nextLane(now: number): Lane | undefined {
    const oldest = this.#oldest;
    let next = oldest && this.#lanes.get(oldest.asks);
    if (!oldest || !next) return undefined;
    // Usually no call can be urgent yet, and a search among many nodes would slow small calls down.
    if (!isUrgent({ readAt: oldest.readAt, timeoutMs: this.#leastTimeoutMs }, now)) return next;
    for (const lane of this.#lanes.values()) {
      if (lane.usedMs < next.usedMs && lane.first && isUrgent(lane.first, now)) next = lane;
    }
    return next;
  }
}
