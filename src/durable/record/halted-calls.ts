/**
 * A halt keeps the last good record, which shows a step that has just failed as still running. So
 * the envelope of a halted entity lists what is known about its calls beyond that record. The write
 * that resumes the entity drops the list. Without an entry, the outcome of a call is unknown.
 */

export interface HaltedCall {
  /** The actor ids from the root to the step or promise, joined by `/`. */
  readonly path: string;
  /**
   * The error with which this `atMostOnce` step has halted the entity. Null if the call is known to
   * have had no effect, so that any resumption may start it.
   */
  readonly error: string | null;
}

/**
 * The list after a halt; `known` itself if nothing changes. `added` is the step whose error is the
 * cause. If it has an entry already, that stays, because it has the original error.
 *
 * Operators see only the latest cause. So a step of an earlier halt stays repeatable only if a
 * `retry` has just ordered its repetition (`wasRepeating`).
 */
export function callsAfterHalt(
  known: readonly HaltedCall[] | undefined,
  added: HaltedCall | null,
  wasRepeating: boolean,
): readonly HaltedCall[] | undefined {
  const calls = known ?? [];
  const isAdded = ({ path }: HaltedCall) => path === added?.path;
  const kept = calls.filter((call) => wasRepeating || call.error === null || isAdded(call));
  if (added && !kept.some(isAdded)) return [...kept, added];
  return kept.length === calls.length ? known : kept;
}

/** The paths of the `atMostOnce` steps that may have had an effect, and that a `retry` repeats. */
export function repeatedByRetry(calls: readonly HaltedCall[] = []): readonly string[] {
  return calls.filter(({ error }) => error !== null).map(({ path }) => path);
}
