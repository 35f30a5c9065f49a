/** The stable codes of `entity.troubled`. docs/observability.md has their table. */
import { ClusterError, ReasonError } from '../errors.ts';

/**
 * The code of the error, followed by its reason where the reasons are a fixed list, as in
 * `FEED_FAILED_TIMEOUT`. The `code` of a foreign error is ignored, since it may be any value.
 */
export function troubleCodeOf(error: unknown): string {
  if (error instanceof ReasonError) return `${error.code}_${error.reason.toUpperCase()}`;
  return ClusterError.is(error) ? error.code : 'UNEXPECTED';
}
