/**
 * Keeps a subscriber with RxJS's `retry()` from blocking the event loop. A subscription to a lost
 * actor fails without any I/O, so such a subscriber would otherwise loop in microtasks forever.
 */
import type { Clock } from '../../ports.ts';

/**
 * This many failures in a row need no timer, which a test on a virtual clock may not advance. The
 * number covers `retry(50)`. A far higher one would let many subscribers block the event loop.
 */
const MAX_IMMEDIATE_FAILURES = 64;
/** Long enough that an endless retry leaves the processor mostly idle. */
const DELAY_MS = 250;

export class FailurePacer {
  readonly #clock: Clock;
  /** For each actor, how many attempts have failed in a row since the last poll for I/O. */
  readonly #failures = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Begins an attempt, and returns the function through which to report its failure. Concurrent
   * attempts count as one, because none of them is a retry of another.
   */
  attempt(actor: string): (fail: () => void) => void {
    const earlier = this.#failures.get(actor) ?? 0;
    return (fail) => {
      const latest = this.#failures.get(actor) ?? 0;
      const failures = Math.min(earlier, latest) + 1;
      if (failures > MAX_IMMEDIATE_FAILURES) return void this.#clock.setTimeout(fail, DELAY_MS);
      if (this.#failures.size === 0) this.#clock.afterPoll(() => this.#failures.clear());
      this.#failures.set(actor, Math.max(latest, failures));
      fail();
    };
  }
}
