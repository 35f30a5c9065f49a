/**
 * Builds the error message of an entity that stays halted after `resolve`, because the outcome of
 * another step is still unknown.
 */
import { namedSteps, repetitionWarning } from '../../../errors/steps.ts';

const START = 'The entity stays halted, because the outcome of ';
const ORIGIN = ' It had halted with: ';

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
  const original = cause.startsWith(START)
    ? cause.slice(cause.indexOf(ORIGIN) + ORIGIN.length)
    : cause;
  return `${START}${namedSteps(paths)} is unknown. ${remedy}${ORIGIN}${original}`;
}

export function isStillHalted(cause: unknown): cause is string {
  return typeof cause === 'string' && cause.startsWith(START);
}
