import type { ClockEvent } from './node-clock.ts';

/** A binary heap. Finds the next of tens of thousands of events without visiting all events. */
export class EventHeap {
  #events: ClockEvent[] = [];

  get size(): number {
    return this.#events.length;
  }

  peek(): ClockEvent | undefined {
    return this.#events[0];
  }

  push(event: ClockEvent): void {
    const events = this.#events;
    let hole = events.push(event) - 1;
    while (hole > 0) {
      const parent = (hole - 1) >> 1;
      const above = events[parent];
      if (!above || !before(event, above)) break;
      events[hole] = above;
      hole = parent;
    }
    events[hole] = event;
  }

  pop(): void {
    const last = this.#events.pop();
    if (last && this.#events.length > 0) this.#sink(last);
  }

  /** Keeps only the `wanted` events, in their order. */
  keep(wanted: (event: ClockEvent) => boolean): void {
    const remaining = this.#events.filter(wanted);
    // A sorted array is a heap.
    this.#events = remaining.sort((a, b) => (before(a, b) ? -1 : 1));
  }

  #sink(event: ClockEvent): void {
    const events = this.#events;
    let hole = 0;
    for (;;) {
      const left = events[2 * hole + 1];
      const right = events[2 * hole + 2];
      if (!left) break;
      const smaller = right && before(right, left) ? right : left;
      if (!before(smaller, event)) break;
      events[hole] = smaller;
      hole = smaller === left ? 2 * hole + 1 : 2 * hole + 2;
    }
    events[hole] = event;
  }
}

/** Of two events at the same time, the event scheduled first runs first. */
function before(a: ClockEvent, b: ClockEvent): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
}
