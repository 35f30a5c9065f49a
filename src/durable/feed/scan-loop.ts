/** The loop that repeats a feed's scans of the store, and the delays between them. */
import type { Clock } from '../../ports.ts';
import { Alarm } from '../../support/alarm.ts';

/** The interval of the poll that finds the transitions which other nodes have written. */
export const POLL_MS = 500;
const COOLDOWN_FACTOR = 4;
const MAX_COOLDOWN_MS = 15_000;

/**
 * How long to wait after an empty scan, so that empty scans use at most a fifth of the time. Even
 * an empty scan can be slow, when a database backup holds an old snapshot and so keeps dead rows
 * from being vacuumed.
 */
export function cooldownAfter(tookMs: number): number {
  return Math.min(COOLDOWN_FACTOR * tookMs, MAX_COOLDOWN_MS);
}

export interface NextScan {
  /** The delay until the next scan, unless `soon` requests one earlier. It may be infinite. */
  readonly delayMs: number;
  /** The minimum delay until the next scan, even if `soon` is called. */
  readonly cooldownMs: number;
}

/** Runs a scan repeatedly, one at a time. The scan function must not reject. */
export class ScanLoop {
  readonly #clock: Clock;
  readonly #alarm: Alarm;
  #running: Promise<void> | null = null;
  #cooldownUntil = 0;
  #isRequested = false;
  #isWoken = false;
  #isAsleep = false;
  #isStopped = false;

  constructor(clock: Clock, scan: () => Promise<NextScan>) {
    this.#clock = clock;
    this.#alarm = new Alarm(clock, () => {
      this.#isRequested = false;
      this.#isWoken = false;
      this.#isAsleep = false;
      this.#running = scan().then(({ delayMs, cooldownMs }) => {
        this.#running = null;
        this.#cooldownUntil = clock.now() + cooldownMs;
        this.#isAsleep = !Number.isFinite(delayMs);
        this.#schedule(this.#isRequested || (this.#isAsleep && this.#isWoken) ? 0 : delayMs);
      });
    });
    this.#schedule(0);
  }

  soon(): void {
    this.#isRequested = true;
    if (this.#running === null) this.#schedule(0);
  }

  /**
   * Resumes a loop that is asleep, which it is after a scan has returned an infinite `delayMs`.
   * Unlike `soon`, this does not bring forward a scan that is already scheduled.
   */
  wake(): void {
    this.#isWoken = true;
    if (this.#isAsleep) this.#schedule(0);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#alarm.stop();
    await this.#running;
  }

  /**
   * Schedules the next scan, at least 1 ms ahead. A handler that posts to its own entity can cause
   * an endless series of scans. With no delay between them, the virtual clock of a simulation would
   * never advance.
   */
  #schedule(ms: number): void {
    if (this.#isStopped) return;
    this.#alarm.setWithin(Math.max(1, ms, this.#cooldownUntil - this.#clock.now()));
  }
}
