/** Deep copies of values that a message can carry. References to actors are not copied. */

import { isError } from '../errors/short-text.ts';
import { isPlain } from '../fields.ts';
import { FIXED } from '../limits.ts';
import { fieldAt } from './field-at.ts';
import { isBytes, isDate } from './realm.ts';
import { isCollection, Walk } from './walk.ts';

/** A quicker `copyOf` for decoded values, which have no cycles. */
export function copyOfDecoded(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) {
    const items: unknown[] = value.slice();
    for (let at = 0; at < items.length; at += 1) {
      if (typeof items[at] === 'object') items[at] = copyOfDecoded(items[at]);
    }
    return items;
  }
  if (Object.getPrototypeOf(value) !== Object.prototype)
    return isBytes(value) ? copyOfBytes(value) : copyOf(value);
  const own: Record<string, unknown> = { ...value };
  for (const name in own) {
    const part = fieldAt(own, name);
    if (typeof part === 'object' && Object.hasOwn(own, name)) own[name] = copyOfDecoded(part);
  }
  return own;
}

/** No state, event or input that can be stored goes beyond these limits, or has a cycle. */
const WALK = {
  maxDepth: FIXED.maxDecodeDepth,
  maxValues: Number.POSITIVE_INFINITY,
  cut: (container: object) => container,
};

export function copyOf(value: unknown): unknown {
  const walk = new Walk(WALK);
  const copy = (part: unknown): unknown => {
    if (typeof part !== 'object' || part === null) return part;
    if (isPlain(part) || isCollection(part)) return walk.into(part, copy);
    if (isDate(part)) return new Date(part);
    if (isBytes(part)) return copyOfBytes(part);
    if (!isError(part)) return part;
    const names = Object.getOwnPropertyNames(part);
    const values = walk.into(
      part,
      copy,
      names.map((name) => Reflect.get(part, name)),
    );
    return Array.isArray(values) ? errorWith(part, names, values) : part;
  };
  return copy(value);
}

/** Uses the `slice` of `Uint8Array`, because that of a Buffer shares its memory. */
function copyOfBytes(bytes: Uint8Array): Uint8Array {
  return Uint8Array.prototype.slice.call(bytes);
}

function errorWith(original: Error, names: readonly string[], values: readonly unknown[]): Error {
  const copy: Error = Object.setPrototypeOf(new Error(), Object.getPrototypeOf(original));
  for (const [at, name] of names.entries()) {
    const enumerable = Object.prototype.propertyIsEnumerable.call(original, name);
    const field = { value: values[at], enumerable, writable: true, configurable: true };
    Object.defineProperty(copy, name, field);
  }
  return copy;
}
