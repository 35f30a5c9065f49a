import type { Clock } from '../../ports.ts';
import { Alarm } from '../../support/alarm.ts';

/**
 * The interval of the timer that detects stalls of the event loop. It is also the threshold: a
 * stall is reported if the timer fires at least this late.
 */
const TICK_MS = 250;

/**
 * A period in which no timer of this process ran. A timer checks only every `TICK_MS`, so the stall
 * may have begun up to that long before `sinceMs`.
 */
export interface Stall {
  /** When the overdue timer should have fired, by the monotonic `clock.now()`. */
  readonly sinceMs: number;
  readonly forMs: number;
  /** True if code ran for most of that time. False for an idle process that was paused. */
  readonly isBlock: boolean;
  /** Set if a simulation has skipped that time, which is no fault of the application. */
  readonly isSkipped?: boolean;
}

/** Detects a blocked event loop or a paused process by the lateness of a timer. */
export class StallWatch {
  readonly #clock: Clock;
  readonly #stalled: (stall: Stall) => void;
  readonly #alarm: Alarm;
  #dueAtMs = Number.POSITIVE_INFINITY;
  #busyMs = 0;

  constructor(clock: Clock, stalled: (stall: Stall) => void) {
    this.#clock = clock;
    this.#stalled = stalled;
    this.#alarm = new Alarm(clock, () => this.#tick());
  }

  start(): void {
    this.#busyMs = this.#clock.busyMs?.() ?? 0;
    this.#dueAtMs = this.#clock.now() + TICK_MS;
    this.#alarm.set(TICK_MS);
  }

  stop(): void {
    this.#dueAtMs = Number.POSITIVE_INFINITY;
    this.#alarm.stop();
  }

  /**
   * Reports a stall that has just ended, without waiting for the overdue timer. After a stall,
   * other callbacks may run before that timer. Those that need to know of the stall call this
   * method first.
   */
  check(): void {
    if (this.#clock.now() - this.#dueAtMs >= TICK_MS) this.#tick();
  }

  #tick(): void {
    const stall = { sinceMs: this.#dueAtMs, forMs: this.#clock.now() - this.#dueAtMs };
    const busyBeforeMs = this.#busyMs;
    this.start();
    const isBlock = this.#busyMs - busyBeforeMs > stall.forMs / 2;
    const isSkipped = (this.#clock.skippedUntilMs ?? Number.NEGATIVE_INFINITY) > stall.sinceMs;
    if (stall.forMs >= TICK_MS)
      this.#stalled({ ...stall, isBlock, ...(isSkipped && { isSkipped }) });
  }
}
