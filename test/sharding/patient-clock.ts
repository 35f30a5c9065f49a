import { setImmediate } from 'node:timers/promises';
import type { Clock } from '../../src/ports.ts';
import { systemClock } from '../../src/system/clock.ts';
import { TestClock } from '../../src/testing/clock/clock.ts';

/** A clock that only the test advances. Immediate callbacks run on the real event loop. */
export class PatientClock implements Clock {
  readonly #time = new TestClock();
  readonly machineStartedAt = 0;
  readonly endOfTurn = systemClock.endOfTurn;
  readonly afterPoll = systemClock.afterPoll;

  now(): number {
    return this.#time.now();
  }

  wallNow(): number {
    return this.#time.wallNow();
  }

  /** Number of waiting timers. */
  get pending(): number {
    return this.#time.pending;
  }

  setTimeout(fire: () => void, delayMs: number): unknown {
    return this.#time.setTimeout(fire, delayMs);
  }

  clearTimeout(timer: unknown): void {
    this.#time.clearTimeout(timer);
  }

  /** Advances the time timer by timer, and lets the events that follow each one run. */
  async pass(ms: number): Promise<void> {
    const end = this.#time.now() + ms;
    await this.quiet();
    while (this.#time.runNext(end)) await this.quiet();
    this.#time.advanceTo(end);
    await this.quiet();
  }

  /** Waits for all events at the present moment. */
  async quiet(): Promise<void> {
    for (let turn = 0; turn < 8; turn += 1) await setImmediate();
  }
}
