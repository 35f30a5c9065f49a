/**
 * The order in which the calls of a node's line start. That is the order of their arrival, because
 * programs rely on it, also between calling nodes. The only exception keeps one node's backlog from
 * starving the others: a node whose oldest call is urgent goes first, and such nodes share
 * the time equally. Equal numbers of calls would let slow calls crowd out quick ones.
 */
import type { Clock } from '../ports.ts';
import { CallQueue, type QueuedCall } from './call-queue.ts';
import { isUrgent } from './overload.ts';

/** The waiting calls of one calling node. They always start in order. */
class Lane extends CallQueue {
  /** The time that its calls have used. Among urgent lanes, the one with the least goes first. */
  usedMs = 0;
}

export class CallOrder {
  readonly #clock: Clock;
  /** A call leaves its lane by itself, so `#nextLane` removes the lanes that it finds empty. */
  readonly #lanes = new Map<object, Lane>();
  #lastPosition = 0;
  /** A lane counts as having used at least this much, so that it saves no time while it waits. */
  #leastUsedMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get bytes(): number {
    let bytes = 0;
    for (const lane of this.#lanes.values()) bytes += lane.bytes;
    return bytes;
  }

  add(call: QueuedCall): void {
    const lane = this.#lanes.get(call.asks) ?? new Lane();
    this.#lanes.set(call.asks, lane);
    this.#lastPosition += 1;
    call.position = this.#lastPosition;
    lane.add(call);
  }

  some(isMeant: (call: QueuedCall) => boolean, from?: object): boolean {
    for (const [caller, lane] of this.#lanes) {
      if (from && caller !== from) continue;
      for (let call = lane.first; call; call = call.next) if (isMeant(call)) return true;
    }
    return false;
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
    let oldest: Lane | undefined;
    let urgent: Lane | undefined;
    for (const [caller, lane] of this.#lanes) {
      if (!lane.first) this.#lanes.delete(caller);
      else if (isUrgent(lane.first, now)) {
        if (!urgent || lane.usedMs < urgent.usedMs) urgent = lane;
      } else if (!oldest?.first || lane.first.position < oldest.first.position) oldest = lane;
    }
    return urgent ?? oldest;
  }
}
