import { afterIdleness, type Load, NO_LOAD } from '../load/overload.ts';
import type { Clock } from '../ports.ts';
import type { Slots } from './concurrency.ts';
import type { ServiceMethod } from './methods.ts';

/** A method of a replica, with what its calls have shown so far. */
export class ServedMethod {
  /** `service.method` */
  readonly fullName: string;
  readonly run: ServiceMethod;
  /** Undefined if `concurrency` does not limit the method. */
  readonly slots: Slots | undefined;
  /** Undefined if only its timeout limits a call's wait for a slot. */
  readonly maxWaitMs: number | undefined;
  load: Load = NO_LOAD;
  /**
   * The longest time that an asynchronous call has needed to succeed. Undefined before the first.
   */
  longestMs: number | undefined;
  /** The calls in a row that have kept running well after their callers had timed out. */
  overruns = 0;
  /** The calls that wait or run. */
  #calls = 0;
  /** When the last of those ended. It is updated only if the method has been overloaded. */
  #idleAt = 0;

  constructor(fullName: string, run: ServiceMethod, slots: Slots | undefined, maxWaitMs?: number) {
    this.fullName = fullName;
    this.run = run;
    this.slots = slots;
    this.maxWaitMs = maxWaitMs;
  }

  entered(now: number): void {
    if (this.#calls === 0 && now < this.load.endsAt)
      this.load = afterIdleness(this.load, now - this.#idleAt);
    this.#calls += 1;
  }

  left(clock: Clock): void {
    this.#calls -= 1;
    if (this.#calls === 0 && this.load !== NO_LOAD) this.#idleAt = clock.now();
  }
}
