/**
 * The timers for the delays of actors and rooms. A delay that has become due runs in a slice of the
 * line, and behind the messages that were read before. Otherwise a deadline could beat a punctual
 * payment.
 */
import type { Clock, Timer } from '../ports.ts';
import { LANE, type Lane } from './lanes.ts';

interface Line {
  admits(lane: Lane): boolean;
  add(lane: Lane, run: () => void): void;
}

export class DelayTimers {
  readonly #line: Line;
  /** The timers that are due and wait in the line. An earlier message may still clear them. */
  readonly #waiting = new Set<Timer>();

  constructor(line: Line) {
    this.#line = line;
  }

  set(clock: Clock, fire: () => void, delayMs: number): Timer {
    const timer: Timer = clock.setTimeout(() => {
      if (this.#line.admits(LANE.messages)) return fire();
      this.#waiting.add(timer);
      this.#line.add(LANE.messages, () => {
        if (this.#waiting.delete(timer)) fire();
      });
    }, delayMs);
    return timer;
  }

  clear(clock: Clock, timer: Timer): void {
    if (this.#waiting.size > 0) this.#waiting.delete(timer);
    clock.clearTimeout(timer);
  }
}
