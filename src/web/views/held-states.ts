/** Counts the memory of the entity states that streams keep in this process. */

import { fieldAt } from '../../codec/field-at.ts';
import { isBytes, isMap, isSet } from '../../codec/realm.ts';
import { temporalParts } from '../../codec/temporal-parts.ts';
import { nestedFieldsOf } from '../../errors/nested.ts';
import { isError } from '../../errors/short-text.ts';
import { isPlain } from '../../fields.ts';

/** Streams share the state of an entity, so each `id` counts once, however many hold it. */
export class HeldStates {
  bytes = 0;
  readonly #states = new Map<unknown, { bytes: number; holders: number }>();

  hold(id: unknown): void {
    const state = this.#states.get(id) ?? { bytes: 0, holders: 0 };
    state.holders += 1;
    this.#states.set(id, state);
  }

  resize(id: unknown, bytes: number): void {
    const state = this.#states.get(id);
    if (!state) return;
    this.bytes += bytes - state.bytes;
    state.bytes = bytes;
  }

  release(id: unknown): void {
    const state = this.#states.get(id);
    if (!state) return;
    state.holders -= 1;
    if (state.holders > 0) return;
    this.bytes -= state.bytes;
    this.#states.delete(id);
  }
}

const sizes = new WeakMap<object, number>();

/** An estimate of the memory of a state or its reports. It is computed once for all watchers. */
export function bytesOf(shared: object | undefined): number {
  if (shared === undefined) return 0;
  const bytes = sizes.get(shared) ?? sizeOf(shared);
  sizes.set(shared, bytes);
  return bytes;
}

/** The estimated overhead of one value: a pointer and a heap header. */
const VALUE_BYTES = 24;
const OBJECT_BYTES = 64;
/** The size of a list with at least this many items is cached. */
const LONG_LIST = 64;

/**
 * Estimates the memory of a decoded value. The recursion is safe, because such a value has no
 * cycles and a bounded depth.
 */
export function sizeOf(value: unknown): number {
  // One character beyond Latin-1 makes all characters of a string take two bytes.
  if (typeof value === 'string') return VALUE_BYTES + 2 * value.length;
  if (typeof value !== 'object' || value === null) return VALUE_BYTES;
  let bytes = OBJECT_BYTES;
  if (Array.isArray(value)) {
    // Successive states of a room may share a list.
    const isLong = value.length >= LONG_LIST;
    const known = isLong ? sizes.get(value) : undefined;
    if (known !== undefined) return known;
    for (let at = 0; at < value.length; at += 1) {
      const item: unknown = value[at];
      bytes += typeof item === 'number' ? VALUE_BYTES : sizeOf(item);
    }
    if (isLong) sizes.set(value, bytes);
  } else if (isPlain(value))
    for (const name in value) bytes += sizeOf(name) + sizeOf(fieldAt(value, name));
  else if (isBytes(value)) bytes += value.byteLength;
  else for (const part of partsOf(value)) bytes += sizeOf(part);
  return bytes;
}

function partsOf(value: object): Iterable<unknown> {
  if (isSet(value)) return value;
  if (isMap(value)) return [...value.keys(), ...value.values()];
  return isError(value)
    ? [value.message, value.cause, nestedFieldsOf(value)]
    : (temporalParts(value) ?? []);
}
