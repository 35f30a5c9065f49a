import { fieldsOf } from '../../fields.ts';

/**
 * A guard for `onError` that passes only if the call has certainly had no effect: a step has thrown
 * an error with `retryable: false`, or the receiver of an `askEntity` has refused the event. After
 * any other error, such as a timeout, a crash or the last retry, the outcome is unknown.
 */
export function isDefiniteFailure({ event }: { readonly event: object }): boolean {
  const { retryable, delivered, outcome, code } = fieldsOf(fieldsOf(event).error);
  if (delivered !== undefined) return delivered === 'no';
  // An interrupted attempt, or a statement without a reply, may have succeeded even if it is not
  // retried.
  return retryable === false && code !== 'STEP_FAILED' && outcome !== 'unknown';
}
