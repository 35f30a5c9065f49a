/** Finds what `JSON.stringify` would lose without an error, on the way to a page and from it. */

/**
 * Names an object of which JSON would keep only `{}`, such as a Set, an Error, an iterator or a
 * promise. Such objects have a tag of their own. So do typed arrays, whose items JSON keeps.
 */
export function emptiedByJson(value: unknown): string | undefined {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return undefined;
  if (value instanceof Error) return 'an Error';
  const tag: string = Object.prototype.toString.call(value);
  if (tag === '[object Object]' || tag === '[object Array]') return undefined;
  const name = tag.slice(8, -1);
  return `${/^[AEIO]/.test(name) ? 'an' : 'a'} ${name}`;
}

/**
 * A replacer for the data of an event. A schema would take the `null` that JSON makes of `NaN` for
 * the wish to clear a field, or turn it into 0.
 *
 * @throws TypeError
 */
export function unchanged(this: Record<string, unknown>, name: string, value: unknown): unknown {
  let lost = emptiedByJson(value);
  if (typeof value === 'number' && !Number.isFinite(value)) lost = `${value}`;
  if (value === null && this[name] instanceof Date) lost = 'an invalid Date';
  if (lost) throw new TypeError(`${JSON.stringify(name)} is ${lost}, which JSON cannot hold`);
  return value;
}
