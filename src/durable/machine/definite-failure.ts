import { ClusterError } from '../../errors.ts';
import { fieldsOf } from '../../fields.ts';

/** The receiver's own refusals that are `retryable`, because its state may change. */
const REFUSALS: readonly unknown[] = ['no_transition', 'too_many_deferred'];

/**
 * A guard for `onError` that passes only for a refusal: a step has thrown an error of your own with
 * `retryable: false`, or the receiver of an `askEntity` has refused the event. After any other
 * error, such as a timeout, a crash or the last retry, the outcome is unknown.
 */
export function isDefiniteFailure({ event }: { readonly event: object }): boolean {
  const { error } = fieldsOf(event);
  const { retryable, delivered, reason } = fieldsOf(error);
  if (!ClusterError.is(error)) return retryable === false;
  // Most errors of this package are not retryable, though the call may have had its effect. And an
  // unreachable receiver proves nothing about the earlier attempts of a step.
  return delivered === 'no' && (retryable === false || REFUSALS.includes(reason));
}
