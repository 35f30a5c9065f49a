import { isThenable } from '../codec/realm.ts';
import { ClusterError } from '../errors.ts';
import type { Clock } from '../ports.ts';
import { doneWithin } from '../support/timers.ts';

/**
 * The application's function `caller`, or a schema, has not returned in time. The client then
 * repeats its request, possibly to another process.
 */
export class LateError extends ClusterError {
  readonly code = 'WEB_LATE';
  readonly hint =
    'Check what it waits for, such as a session store. If it is always that slow, raise limits.askMs.';
  readonly #backlogMs: number;

  constructor(what: string, limitMs: number, backlogMs = 0) {
    super(`${what} did not return within ${limitMs} ms`);
    this.#backlogMs = backlogMs;
  }

  /** How long the function's unfinished calls will take, or 0 if that is unknown. */
  get backlogMs(): number {
    return this.#backlogMs;
  }
}

interface Timing {
  readonly limits: { readonly askMs: number };
  readonly live: { readonly clock: Clock };
}

/** Waits for a function of the user. Rejects with its error, or with LateError. */
export async function inTime<T>(
  result: T | PromiseLike<T>,
  what: string,
  { limits: { askMs }, live: { clock } }: Timing,
  backlogMs?: () => number,
): Promise<T> {
  if (!isThenable(result)) return result;
  const work = Promise.resolve(result);
  if (await doneWithin(askMs, work, clock)) return work;
  throw new LateError(what, askMs, backlogMs?.());
}
