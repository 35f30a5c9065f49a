/**
 * Finds the errors of the calls that a step's function begins before its first `await`. No awaited
 * work precedes such a call, so its `delivered: 'no'` can stand for the whole attempt.
 */

/** Null except during the synchronous start of an attempt. */
let collected: unknown[] | null = null;
/** The number of `ClusterError`s that this process has created. */
export let errorCount = 0;
const serials = new WeakMap<object, number>();

/** Runs `start`. The calls that begin in it add their errors to `errors`, whenever they fail. */
export function collectingErrors<T>(errors: unknown[], start: () => T): T {
  const outer = collected;
  collected = errors;
  try {
    return start();
  } finally {
    collected = outer;
  }
}

/** Takes each new `ClusterError`, and so covers the calls that fail synchronously. */
export function trackError(error: object): void {
  collected?.push(error);
  serials.set(error, errorCount);
  errorCount += 1;
}

/** Whether the error is among the first `count`, as one that a test has prepared for a mock. */
export function predates(error: object, count: number): boolean {
  return (serials.get(error) ?? count) < count;
}

/** Takes the promise of a call that has just begun. The caller must use the returned promise. */
export function trackCall<T>(call: Promise<T>): Promise<T> {
  const errors = collected;
  if (errors === null) return call;
  return call.catch((error: unknown) => {
    errors.push(error);
    throw error;
  });
}
