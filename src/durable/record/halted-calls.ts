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

/** Adds a call. An earlier entry stays, because it has the original error. */
export function withHaltedCall(
  calls: readonly HaltedCall[] = [],
  added: HaltedCall,
): readonly HaltedCall[] {
  return calls.some(({ path }) => path === added.path) ? calls : [...calls, added];
}
