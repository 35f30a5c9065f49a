/**
 * Computes and applies the difference (patch) between two values, such as two progress reports of a
 * step. For a string that has grown, the patch contains only the appended text. Nodes send patches
 * to each other, and `chartmesh/web` sends them to browsers.
 */
import { fieldsOf, isPlain } from '../fields.ts';

/**
 * A patch has one of four forms:
 *
 * - A string is appended to the previous string.
 * - An array with one item holds the whole new value.
 * - An array with four items splices the fields of an object or the items of an array, and then
 *   applies the patch `then`. Only patches of views and of rooms' contexts use this form.
 * - An object has a patch for each changed or appended field of an object, or item of an array.
 */
export type Patch =
  | string
  | readonly [value: unknown]
  | readonly [at: number, removed: number, added: readonly unknown[], then: Patch]
  | { readonly [name: string]: Patch };

/**
 * Returns the patch from `before` to `after`, or undefined if they are equal. Both values must come
 * from the decoder, which guarantees that they have no cycles and a bounded depth.
 */
export function patchOf(before: unknown, after: unknown): Patch | undefined {
  if (Object.is(before, after)) return undefined;
  if (typeof before === 'string' && typeof after === 'string' && after.startsWith(before)) {
    return after.slice(before.length);
  }
  const isAlike = Array.isArray(after) ? Array.isArray(before) : isPlain(after) && isPlain(before);
  if (!isAlike) return [after];
  const [old, next] = [fieldsOf(before), fieldsOf(after)];
  const [oldNames, names] = [Object.keys(old), Object.keys(next)];
  // A patch can neither remove nor reorder fields.
  if (oldNames.some((name, at) => name !== names[at])) return [after];
  const changes = names.flatMap((name, at): [string, Patch][] => {
    const patch = at < oldNames.length ? patchOf(old[name], next[name]) : ([next[name]] as const);
    return patch === undefined ? [] : [[name, patch]];
  });
  return changes.length > 0 ? Object.fromEntries(changes) : undefined;
}

/** Applies a `Patch`. The result shares the unchanged parts of `before`, which stays as it is. */
export function patched(before: unknown, patch: unknown): unknown {
  if (typeof patch === 'string') return typeof before === 'string' ? before + patch : patch;
  let rest = patch;
  // Spread the array, because its methods are slow if it is frozen, as it is in a browser.
  let next: unknown[] | object = Array.isArray(before) ? [...before] : fieldsOf(before);
  while (Array.isArray(rest)) {
    if (rest.length < 4) return rest[0];
    const [at, removed, added, then] = rest;
    const parts = Array.isArray(next) ? next : Object.entries(next);
    const spliced = parts.slice(0, at).concat(added, parts.slice(at + removed));
    next = Array.isArray(next) ? spliced : Object.fromEntries(spliced);
    rest = then;
  }
  const changes = Object.entries(fieldsOf(rest)).map(
    ([name, part]) => [name, patched(fieldsOf(next)[name], part)] as const,
  );
  if (!Array.isArray(next)) return { ...next, ...Object.fromEntries(changes) };
  // Any unknown index appends, so that a patch cannot create a huge sparse array.
  for (const [name, item] of changes) next[(+name) in next ? +name : next.length] = item;
  return next;
}
