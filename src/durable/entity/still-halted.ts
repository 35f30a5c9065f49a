/** The cause of an entity that `resolve` has left halted, as operators read it. */
import { preview } from '../../errors.ts';

/** An entity may have hundreds of steps. */
const MAX_LISTED = 10;
const START = 'The entity stays halted, because the outcome of ';
const ORIGIN = ' It had halted with: ';

/** `cause` is the stored cause, which may come from an earlier call of this function. */
export function stillHaltedText(paths: readonly string[], cause: string): string {
  const remedy = 'Resolve each such step, or retry the entity.';
  const original = cause.startsWith(START)
    ? cause.slice(cause.indexOf(ORIGIN) + ORIGIN.length)
    : cause;
  return `${START}${namedSteps(paths)} is unknown. ${remedy}${ORIGIN}${original}`;
}

export function isStillHalted(cause: unknown): cause is string {
  return typeof cause === 'string' && cause.startsWith(START);
}

/** Such as `the steps "ann", "bob"`. */
export function namedSteps(paths: readonly string[]): string {
  const listed = paths.slice(0, MAX_LISTED).map((path) => preview(path));
  const more = paths.length > MAX_LISTED ? ` and ${paths.length - MAX_LISTED} more` : '';
  return `the ${paths.length === 1 ? 'step' : 'steps'} ${listed.join(', ')}${more}`;
}
