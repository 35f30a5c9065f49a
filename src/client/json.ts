/** Detects what `JSON.stringify` would silently lose, on the way to a page and from it. */

/**
 * Names the class of an object that JSON would turn into `{}`, such as a Set, an Error, an iterator
 * or a promise. These are recognised by their `toStringTag`. Typed arrays are exempt, since JSON
 * keeps their items.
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
 * A replacer that throws for event data that JSON would change. JSON turns `NaN` into `null`, which
 * a schema could take as a request to clear a field, or coerce to 0.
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
