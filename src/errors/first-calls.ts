/**
 * Collects the errors of the chartmesh calls that a step's function begins before its first
 * `await`. No awaited work precedes such a call. So if the call fails with `delivered: 'no'`, the
 * whole attempt of the step can be treated as having had no effect.
 */

/** Null except during the synchronous start of an attempt. */
let collected: unknown[] | null = null;
let isCutOffByExit: ((error: unknown) => boolean) | null = null;
let runningHooks = 0;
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

/**
 * Records each new `ClusterError` as it is constructed, which covers the calls that fail
 * synchronously.
 */
export function trackError(error: object): void {
  collected?.push(error);
  serials.set(error, errorCount);
  errorCount += 1;
}

/**
 * Whether the error was created before `errorCount` reached `count`. That is the case for an error
 * that a test has prepared in advance for a mock.
 */
export function predates(error: object, count: number): boolean {
  return (serials.get(error) ?? count) < count;
}

/**
 * Collects the rejection of a call that has just begun, if `collectingErrors` is running. The
 * caller must use the returned promise instead of `call`. Unless `mayHold` is false, that promise
 * stays pending if the exit of the process cuts the call off.
 */
export function trackCall<T>(call: Promise<T>, mayHold = true): Promise<T> {
  const errors = collected;
  if (errors === null && isCutOffByExit === null) return call;
  return call.catch((error: unknown) => {
    if (mayHold && runningHooks === 0 && isCutOffByExit?.(error)) return new Promise(() => {});
    errors?.push(error);
    throw error;
  });
}

/**
 * From now on, a call stays pending if `isCutOff` accepts its error, because the process
 * is about to exit. A script that catches errors would otherwise skip the rest of its work.
 */
export function holdCallsOnExit(isCutOff: (error: unknown) => boolean): void {
  isCutOffByExit = isCutOff;
}

/** Holds no call until the hook has ended, since it may handle the error by saving its data. */
export function holdNoCallsDuring(hook: Promise<unknown>): void {
  runningHooks += 1;
  const ended = () => void runningHooks--;
  hook.then(ended, ended);
}
