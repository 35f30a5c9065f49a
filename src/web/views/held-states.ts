/** Counts the memory of the entity states that streams keep in this process. */

import { isBytes, isMap, isSet } from '../../codec/realm.ts';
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

/**
 * Estimates the memory of a decoded value. The recursion is safe, because such a value has no
 * cycles and a bounded depth.
 */
export function sizeOf(value: unknown): number {
  // One character beyond Latin-1 makes all characters of a string take two bytes.
  if (typeof value === 'string') return VALUE_BYTES + 2 * value.length;
  if (typeof value !== 'object' || value === null) return VALUE_BYTES;
  if (isBytes(value)) return OBJECT_BYTES + value.byteLength;
  let bytes = OBJECT_BYTES;
  for (const part of partsOf(value)) bytes += sizeOf(part);
  return bytes;
}

function partsOf(value: object): Iterable<unknown> {
  if (Array.isArray(value) || isSet(value)) return value;
  if (isMap(value)) return [...value.keys(), ...value.values()];
  if (isError(value)) return [value.message, value.cause];
  return isPlain(value) ? [...Object.keys(value), ...Object.values(value)] : [];
}
