/** Names failures in the attributes of metrics and spans. */
import { ClusterError, ReasonError } from '../errors.ts';

/** OpenTelemetry's value for a failure or a method without a known name. */
export const OTHER = '_OTHER';

/**
 * The `outcome` attribute of a failed ask: the error's reason, or else its code. Both come from
 * short lists, which keeps the number of series small.
 */
export function outcomeOf(error: unknown): string {
  if (error instanceof ReasonError) return error.reason;
  return ClusterError.is(error) ? error.code.toLowerCase() : 'failed';
}
