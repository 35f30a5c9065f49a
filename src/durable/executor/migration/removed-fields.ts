/** Compares the data of a sequence with versions of it that lack some fields, at any depth. */

import { isEqual } from '../../../codec/visible.ts';
import { fieldsOf, isPlain } from '../../../fields.ts';

/** Whether `part` equals `whole`, apart from missing fields. An array must have all its items. */
export function isSubset(part: unknown, whole: unknown): boolean {
  if (isEqual(part, whole)) return true;
  return (
    areComparable(part, whole) &&
    Object.entries(fieldsOf(part)).every(
      ([key, value]) => has(whole, key) && isSubset(value, fieldsOf(whole)[key]),
    )
  );
}

/**
 * Finds a field, at any depth, that `value` still has although the migrations have removed it: an
 * earlier item of `versions` has the field, and the last item lacks it. Returns its path, or null.
 */
export function removedPath(value: unknown, versions: readonly unknown[]): string[] | null {
  const last = versions.at(-1);
  if (!areComparable(value, last) || isEqual(value, last)) return null;
  for (const [key, field] of Object.entries(fieldsOf(value))) {
    const values = versions.filter((each) => has(each, key)).map((each) => fieldsOf(each)[key]);
    if (values.length === 0) continue;
    const rest = has(last, key) ? removedPath(field, values) : [];
    if (rest) return [key, ...rest];
  }
  return null;
}

/** The paths at which two values differ. All items of an array share the path `[]`. */
export function changedPaths(before: unknown, after: unknown, path: string): readonly string[] {
  if (isEqual(before, after)) return [];
  if (!areComparable(before, after)) return [path];
  const [old, next] = [fieldsOf(before), fieldsOf(after)];
  return Object.keys({ ...old, ...next }).flatMap((key) =>
    changedPaths(old[key], next[key], Array.isArray(before) ? `${path}[]` : `${path}.${key}`),
  );
}

function areComparable(one: unknown, other: unknown): boolean {
  if (Array.isArray(one) && Array.isArray(other)) return one.length === other.length;
  return isPlain(one) && isPlain(other);
}

function has(value: unknown, key: string): boolean {
  return Object.hasOwn(fieldsOf(value), key);
}
