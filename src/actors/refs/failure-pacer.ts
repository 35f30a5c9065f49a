/**
 * Keeps a subscriber with RxJS's `retry()` from blocking the event loop. A subscription to a lost
 * actor fails without any I/O, so such a subscriber would otherwise loop in microtasks forever.
 */
import type { Clock } from '../../ports.ts';

/** This many failures in a row need no timer, which a test on a virtual clock may not advance. */
const MAX_IMMEDIATE_FAILURES = 16;
/** Long enough that an endless retry leaves the processor mostly idle. */
const DELAY_MS = 100;

export class FailurePacer {
  readonly #clock: Clock;
  /** How many attempts have failed one after another since the event loop last polled for I/O. */
  #failures = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Begins an attempt, and returns the function through which to report its failure. Concurrent
   * attempts count as one, because none of them is a retry of another.
   */
  attempt(): (fail: () => void) => void {
    const earlier = this.#failures;
    return (fail) => {
      const failures = Math.min(earlier, this.#failures) + 1;
      if (failures > MAX_IMMEDIATE_FAILURES) return void this.#clock.setTimeout(fail, DELAY_MS);
      if (this.#failures === 0) {
        this.#clock.afterPoll(() => {
          this.#failures = 0;
        });
      }
      this.#failures = Math.max(this.#failures, failures);
      fail();
    };
  }
}
