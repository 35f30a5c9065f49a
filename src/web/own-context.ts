/**
 * Copies a context before the application's code gets it. All watchers in a process share one state
 * object. A rule or a guard that mutates it, as by sorting an array, would change what other
 * callers and rules see. So each run of a rule gets a copy, and the guards that compute `can` get
 * one copy for each state and event type.
 */

import { copyOf } from '../codec/copy.ts';
import { isPlain } from '../fields.ts';

/** A field is copied when it is first read, so large fields that no rule reads cost nothing. */
export function ownContext(shared: unknown): unknown {
  if (!isPlain(shared)) return copyOf(shared);
  const own = { ...shared };
  for (const [name, part] of Object.entries(shared)) {
    if (typeof part !== 'object' || part === null) continue;
    let kept: { readonly value: unknown } | undefined;
    Object.defineProperty(own, name, {
      get() {
        kept ??= { value: copyOf(part) };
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
    if (isShared && Object.hasOwn(own, name)) Reflect.set(own, name, copyOf(part));
    return Reflect.get(own, name);
  };
  return new Proxy({ ...shared }, { get });
}
