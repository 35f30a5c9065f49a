/** The cause of an entity that `resolve` has left halted, as operators read it. */
import { namedSteps, repetitionWarning } from '../../../errors/steps.ts';

const START = 'The entity stays halted, because the outcome of ';
const ORIGIN = ' It had halted with: ';

/**
 * `cause` is the stored cause, which may come from an earlier call of this function. `repeated` has
 * the `atMostOnce` steps that only a confirmed `retry` calls again.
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
