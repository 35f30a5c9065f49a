import { ClusterError } from '../../errors.ts';
import { fieldsOf } from '../../fields.ts';

/**
 * The reasons with which the receiver of an `askEntity` refuses an event in its current state.
 * These are definite failures, although the error is `retryable`: a later state may accept the
 * event.
 */
const REFUSALS: readonly unknown[] = ['no_transition', 'too_many_deferred'];

/**
 * A guard for `onError` that passes only for a refusal: a step has thrown an error of your own with
 * `retryable: false`, or the receiver of an `askEntity` has refused the event. It does not pass
 * after a timeout, a crash, or a step that has run out of retries, because the call may then have
 * had its effect.
 */
export function isDefiniteFailure({ event }: { readonly event: object }): boolean {
  const { error } = fieldsOf(event);
  const { retryable, delivered, reason } = fieldsOf(error);
  if (!ClusterError.is(error)) return retryable === false;
  // For an error of chartmesh, neither field is enough alone. An error may have `retryable: false`
  // although the call has had its effect. And an unreachable receiver gives `delivered: 'no'`
  // although an earlier attempt of the step may have reached it.
  return delivered === 'no' && (retryable === false || REFUSALS.includes(reason));
}
