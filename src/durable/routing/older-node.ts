import { EntityError } from '../../errors/durable.ts';
import { textOf } from '../../errors/short-text.ts';

/**
 * Whether a node has refused a request that only a later release knows. Released nodes do that with
 * the reason `not_served`, so only their words tell it from a kind that nobody serves.
 */
export function isFromOlderNode(error: unknown): error is EntityError {
  const isUnserved = error instanceof EntityError && error.reason === 'not_served';
  return isUnserved && textOf(error.cause).endsWith('its release may be older');
}
