import { fieldsOf } from '../../fields.ts';

/**
 * A guard for `onError` that passes only if the call has certainly had no effect: a step has thrown
 * an error with `retryable: false`, or the receiver of an `askEntity` has refused the event. After
 * any other error, such as a timeout, a crash or the last retry, the outcome is unknown.
 */
export function isDefiniteFailure({ event }: { readonly event: object }): boolean {
  const { retryable, delivered, outcome, code } = fieldsOf(fieldsOf(event).error);
  if (delivered !== undefined) return delivered === 'no';
  // Exclude two errors that may have `retryable: false` although the work may have succeeded: a
  // step attempt that was interrupted (`STEP_FAILED`), and a database statement whose outcome is
  // unknown.
  return retryable === false && code !== 'STEP_FAILED' && outcome !== 'unknown';
}
