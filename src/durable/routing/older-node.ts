import { EntityError } from '../../errors/durable.ts';
import { OLDER_RELEASE } from '../../errors/matched-texts.ts';
import { textOf } from '../../errors/short-text.ts';

/**
 * Whether a node has refused a request because its release is too old to support it. Such nodes use
 * the reason `not_served`, as for a kind that no node serves, so only the error's message tells the
 * two cases apart.
 */
export function isFromOlderNode(error: unknown): error is EntityError {
  const isUnserved = error instanceof EntityError && error.reason === 'not_served';
  return isUnserved && textOf(error.cause).endsWith(OLDER_RELEASE);
}
