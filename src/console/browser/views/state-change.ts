/** What a timeline entry says about the states that its transition led to. */

/** More regions than this are counted instead of named. */
const MAX_NAMED = 3;

/**
 * The innermost states that are active after a transition and were not before it, or an empty
 * string if there are none. Both arguments list their states as `a.x, b.y`.
 */
export function enteredText(before: string | undefined, after: string): string {
  const known = new Set(before?.split(', '));
  const entered = after.split(', ').filter((path) => !known.has(path));
  if (entered.length < 2) return entered.join('');
  const paths = entered.map((path) => path.split('.'));
  const [first = []] = paths;
  const depth = first.findIndex((name, index) => paths.some((path) => path[index] !== name));
  const outer = first.slice(0, depth).join('.');
  const inner =
    entered.length > MAX_NAMED
      ? `${entered.length} regions`
      : paths.map((path) => path.slice(depth).join('.')).join(', ');
  return outer === '' ? inner : `${outer} (${inner})`;
}
