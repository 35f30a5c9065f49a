/**
 * The timers for the delays of actors and rooms. A delay that has become due runs in a slice of the
 * line, and behind the messages for its machine that were read before.
 */
import type { Clock, Timer } from '../ports.ts';
import type { Origin, Subject } from './fair-lane.ts';
import { LANE, type Lane } from './lanes.ts';

interface Line {
  admits(lane: Lane): boolean;
  addMessage(run: () => void, origin: Origin): void;
}

export class DelayTimers {
  readonly #line: Line;
  /** The timers that are due and wait in the line. An earlier message may still clear them. */
  readonly #waiting = new Set<Timer>();

  constructor(line: Line) {
    this.#line = line;
  }

  set(clock: Clock, fire: () => void, delayMs: number, subject?: Subject): Timer {
    const timer: Timer = clock.setTimeout(() => {
      if (this.#line.admits(LANE.messages)) return fire();
      this.#waiting.add(timer);
      this.#line.addMessage(() => this.#waiting.delete(timer) && fire(), { subject });
    }, delayMs);
    return timer;
  }

  clear(clock: Clock, timer: Timer): void {
    if (this.#waiting.size > 0) this.#waiting.delete(timer);
    clock.clearTimeout(timer);
  }
}
