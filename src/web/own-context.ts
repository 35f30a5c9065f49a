/**
 * Copies a context before the application's code gets it. All watchers in a process share one state
 * object. A rule or a guard that mutates it, as by sorting an array, would change what other
 * callers and rules see. So each run of a rule gets a copy, and the guards that compute `can` get
 * one copy for each state and event type.
 */

import { isBytes, isDate } from '../codec/realm.ts';
import { isCollection, Walk } from '../codec/walk.ts';
import { isError } from '../errors/short-text.ts';
import { isPlain } from '../fields.ts';
import { FIXED } from '../limits.ts';

/** A field is copied when it is first read, so large fields that no rule reads cost nothing. */
export function ownContext(shared: unknown): unknown {
  if (!isPlain(shared)) return copyOf(shared);
  const own = { ...shared };
  for (const [name, part] of Object.entries(shared)) {
    if (typeof part !== 'object' || part === null) continue;
    let kept: { readonly value: unknown } | undefined;
    Object.defineProperty(own, name, {
      get() {
        kept ??= { value: copyOfStored(part) };
        return kept.value;
      },
      set(value) {
        kept = { value };
      },
    });
  }
  return own;
}

/**
 * Like `ownContext`, for the permission rules such as `read` and `send`, which run for each watcher
 * and each listed event. It uses a proxy, which is quicker to create than getters. The rule `view`
 * cannot get a proxy, because it may call `structuredClone`, which refuses one.
 */
export function quickContext(shared: unknown): unknown {
  if (!isPlain(shared)) return copyOf(shared);
  const get = (own: object, name: string | symbol) => {
    const part: unknown = Reflect.get(own, name);
    const isShared = typeof part === 'object' && part === Reflect.get(shared, name);
    if (isShared && Object.hasOwn(own, name)) Reflect.set(own, name, copyOfStored(part));
    return Reflect.get(own, name);
  };
  return new Proxy({ ...shared }, { get });
}

/** A quicker `copyOf` for decoded values, which have no cycles. Each viewer pays for it. */
function copyOfStored(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(copyOfStored);
  if (Object.getPrototypeOf(value) !== Object.prototype) return copyOf(value);
  const own: Record<string, unknown> = { ...value };
  for (const name in own) {
    const part = own[name];
    if (typeof part === 'object' && Object.hasOwn(own, name)) own[name] = copyOfStored(part);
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
    // Use the `slice` of `Uint8Array`, because a Buffer's own `slice` shares its memory instead of
    // copying.
    if (isBytes(part)) return Uint8Array.prototype.slice.call(part);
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

function errorWith(original: Error, names: readonly string[], values: readonly unknown[]): Error {
  const copy: Error = Object.setPrototypeOf(new Error(), Object.getPrototypeOf(original));
  for (const [at, name] of names.entries()) {
    const enumerable = Object.prototype.propertyIsEnumerable.call(original, name);
    const field = { value: values[at], enumerable, writable: true, configurable: true };
    Object.defineProperty(copy, name, field);
  }
  return copy;
}
