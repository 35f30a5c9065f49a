import type { Clock } from '../../ports.ts';
import { Alarm } from './waits.ts';

/** The period of the timer, and the least lateness that counts as a stall. */
const TICK_MS = 250;

/** A time in which no timer of this process ran. It may have begun one tick before `sinceMs`. */
export interface Stall {
  /** By `clock.now()`. */
  readonly sinceMs: number;
  readonly forMs: number;
}

/** Detects a blocked event loop or a paused process by the lateness of a timer. */
export class StallWatch {
  readonly #clock: Clock;
  readonly #stalled: (stall: Stall) => void;
  readonly #alarm: Alarm;
  #dueAtMs = Number.POSITIVE_INFINITY;

  constructor(clock: Clock, stalled: (stall: Stall) => void) {
    this.#clock = clock;
    this.#stalled = stalled;
    this.#alarm = new Alarm(clock, () => this.#tick());
  }

  start(): void {
    this.#dueAtMs = this.#clock.now() + TICK_MS;
    this.#alarm.set(TICK_MS);
  }

  stop(): void {
    this.#dueAtMs = Number.POSITIVE_INFINITY;
    this.#alarm.stop();
  }

  /** Reports a stall that has just ended. Other callbacks may run before the overdue timer. */
  check(): void {
    if (this.#clock.now() - this.#dueAtMs >= TICK_MS) this.#tick();
  }

  #tick(): void {
    const stall = { sinceMs: this.#dueAtMs, forMs: this.#clock.now() - this.#dueAtMs };
    this.start();
    if (stall.forMs >= TICK_MS) this.#stalled(stall);
  }
}
