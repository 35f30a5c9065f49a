/**
 * Builds the error message of an entity that stays halted after `resolve`, because the outcome of
 * another step is still unknown.
 */

import { ORIGINAL_HALT, STILL_HALTED } from '../../../errors/matched-texts.ts';
import { namedSteps, repetitionWarning } from '../../../errors/steps.ts';

/**
 * `paths` are the steps with an unknown outcome. `repeated` lists the `atMostOnce` steps, which
 * `retry` calls again only if the operator confirms that. `cause` is the stored error message,
 * which may itself be a result of this function.
 */
export function stillHaltedText(
  paths: readonly string[],
  repeated: readonly string[],
  cause: string,
): string {
  const remedy =
    repeated.length > 0
      ? repetitionWarning(repeated)
      : 'Resolve each such step, or retry the entity.';
  const original = cause.startsWith(STILL_HALTED)
    ? cause.slice(cause.indexOf(ORIGINAL_HALT) + ORIGINAL_HALT.length)
    : cause;
  return `${STILL_HALTED}${namedSteps(paths)} is unknown. ${remedy}${ORIGINAL_HALT}${original}`;
}

export function isStillHalted(cause: unknown): cause is string {
  return typeof cause === 'string' && cause.startsWith(STILL_HALTED);
}
