/** The options `concurrency` and `maxWaitMs` of `actors.serve`. */

import { InvalidArgumentError } from '../errors/actors.ts';
import { unknownName } from '../errors/unknown-name.ts';
import { preview } from '../errors.ts';
import { isPlain } from '../fields.ts';
import { CallQueue } from './call-queue.ts';

/** The options of `actors.serve`. */
export interface ReplicaOptions<TMethod extends string = string> {
  /**
   * How many calls this replica runs at once. Further calls wait, and the wait counts towards their
   * timeout. Set it to the size of the pool that the methods use, because chartmesh can protect a
   * replica from overload only if calls wait here. By default there is no limit.
   *
   * A number is shared by all methods. An object has a number for each method, and does not limit
   * the methods that it omits. Use an object if the service calls itself, or has methods that stay
   * open or may hang, because those could otherwise hold all slots.
   */
  readonly concurrency?: number | { readonly [K in TMethod]?: number | undefined } | undefined;
  /**
   * How many milliseconds a call may wait for a slot of `concurrency`, on all replicas together. It
   * then goes to another replica that has a free slot, or fails as `busy`. With 0, it never waits.
   * By default only the call's timeout limits the wait.
   *
   * A number applies to all methods that have a `concurrency`. An object has a number for each
   * method, and does not limit the methods that it omits.
   */
  readonly maxWaitMs?: number | { readonly [K in TMethod]?: number | undefined } | undefined;
  /**
   * What to do if this node already serves this name, for example after a hot reload. With
   * 'replace', new and waiting calls get the new methods. 'keep' ignores the new methods and
   * options. By default, that is an error, because two modules may have chosen one name.
   */
  readonly ifServed?: 'keep' | 'replace' | undefined;
}

/** A call needs one of these slots from before its start until its promise has settled. */
export class Slots {
  readonly size: number;
  /** The calls that wait for a slot. */
  readonly queue = new CallQueue();
  /** How often a slot has been released. */
  releases = 0;
  /** Negative while more calls of replaced methods are running than there are slots. */
  #free: number;

  constructor(size: number) {
    this.size = size;
    this.#free = size;
  }

  /** Only simulations call this. */
  invariants(): Record<string, boolean> {
    const isQueued = this.queue.first !== undefined;
    return {
      'no slot is released twice': this.#free <= this.size,
      'no call waits beside a free slot': !isQueued || this.#free <= 0,
      'only waiting calls count towards the bytes of the queue': isQueued === this.queue.bytes > 0,
    };
  }

  take(): boolean {
    if (this.#free <= 0) return false;
    this.#free -= 1;
    return true;
  }

  /** Takes a slot for a call that is already running, even if none is free. */
  seize(): void {
    this.#free -= 1;
  }

  /** `mayStart` allows the next call to start before this function returns. */
  release(mayStart = false): void {
    this.releases += 1;
    if (this.queue.first && this.#free === 0) this.queue.first.takeTurn(mayStart);
    else this.#free += 1;
  }
}

/** Returns the slots of each limited method. @throws InvalidArgumentError */
export function checkedSlots(
  options: ReplicaOptions,
  methods: readonly string[],
): ReadonlyMap<string, Slots> {
  const { concurrency = {} } = options;
  if (!isPlain(concurrency)) {
    const shared = slotsOf(concurrency, 'concurrency', ', or an object with one for each method');
    return new Map(methods.map((name) => [name, shared]));
  }
  const unknown = unknownName(Object.keys(concurrency), methods, 'method');
  if (unknown !== null) {
    throw new InvalidArgumentError(`concurrency has an ${unknown}`, 'concurrency');
  }
  const limited = Object.entries(concurrency).filter(([, size]) => size !== undefined);
  return new Map(
    limited.map(([name, size]) => [name, slotsOf(size, `the concurrency of ${preview(name)}`)]),
  );
}

/**
 * Returns the `maxWaitMs` of each method that has one. `limited` are the methods with slots.
 *
 * @throws InvalidArgumentError
 */
export function checkedWaits(
  { maxWaitMs = {} }: ReplicaOptions,
  limited: readonly string[],
): ReadonlyMap<string, number> {
  if (!isPlain(maxWaitMs)) {
    const shared = waitOf(maxWaitMs, 'maxWaitMs', limited.length > 0);
    return new Map(limited.map((name) => [name, shared]));
  }
  const given = Object.entries(maxWaitMs).filter(([, waitMs]) => waitMs !== undefined);
  return new Map(
    given.map(([name, waitMs]) => [
      name,
      waitOf(waitMs, `the maxWaitMs of ${preview(name)}`, limited.includes(name)),
    ]),
  );
}

function waitOf(waitMs: unknown, subject: string, hasSlots: boolean): number {
  const isValid = typeof waitMs === 'number' && waitMs >= 0;
  if (isValid && hasSlots) return waitMs;
  const problem = isValid
    ? 'limits the wait for a slot, so it needs a method that has a `concurrency`'
    : `must be a number of milliseconds that is 0 or more, got ${preview(waitMs)}`;
  throw new InvalidArgumentError(`${subject} ${problem}`, 'maxWaitMs');
}

function slotsOf(size: unknown, subject: string, alternative = ''): Slots {
  const isCount = Number.isInteger(size) || size === Number.POSITIVE_INFINITY;
  if (typeof size === 'number' && isCount && size > 0) return new Slots(size);
  const message = `${subject} must be a positive integer${alternative}, got ${preview(size)}`;
  throw new InvalidArgumentError(message, 'concurrency');
}
