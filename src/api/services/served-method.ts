import type { Slots } from './concurrency.ts';
import type { ServiceMethod } from './methods.ts';
import { type Load, NO_LOAD } from './overload.ts';

/** A method of a replica, with what its calls have shown so far. */
export class ServedMethod {
  /** `service.method` */
  readonly fullName: string;
  readonly run: ServiceMethod;
  /** Undefined if `concurrency` does not limit the method. */
  readonly slots: Slots | undefined;
  load: Load = NO_LOAD;
  /** The longest time that an asynchronous call has needed to succeed. Undefined before the first. */
  longestMs: number | undefined;
  /** The calls in a row that have kept running well after their callers had timed out. */
  overruns = 0;

  constructor(fullName: string, run: ServiceMethod, slots: Slots | undefined) {
    this.fullName = fullName;
    this.run = run;
    this.slots = slots;
  }
}
