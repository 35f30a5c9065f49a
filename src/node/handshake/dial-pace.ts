/** Adapts the number of concurrent dials to the duration of recent handshakes. */

import { FIXED } from '../../limits.ts';
import { fullPace, type Pace, paced } from '../../membership/pace.ts';
import type { Clock } from '../../ports.ts';

export class DialPace {
  readonly #clock: Clock;
  readonly #maxDials: number;
  #pace: Pace;
  #notedAt = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, maxDials: number) {
    this.#clock = clock;
    this.#maxDials = maxDials;
    this.#pace = fullPace(maxDials);
  }

  /** The pace after the recent handshakes. */
  get now(): Pace {
    const isOld = this.#clock.now() - this.#notedAt > FIXED.paceMemoryMs;
    return isOld ? fullPace(this.#maxDials) : this.#pace;
  }

  /**
   * Records the lag of a handshake. Call it only for authenticated peers, whose lag is credible.
   */
  note(lag: number): void {
    this.#pace = paced(this.now, lag, this.#maxDials);
    this.#notedAt = this.#clock.now();
  }
}
