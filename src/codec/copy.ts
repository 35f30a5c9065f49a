/** Deep copies of values that a message can carry. References to actors are not copied. */

import { isError } from '../errors/short-text.ts';
import { fieldsOf, isPlain } from '../fields.ts';
import { FIXED } from '../limits.ts';
import { copyOfBytes } from './byte-strings.ts';
import { fieldAt } from './field-at.ts';
import { isBytes, isDate, isMap, isPlainPrototype, isSet } from './realm.ts';
import { REFUSED } from './refusal.ts';

/** The limit for a call that is made before its node runs, far above the default of any node. */
const DEFAULT_MAX_BYTES = 16_777_216;

/** Copies a value that has been decoded or stored, and so has neither a cycle nor a getter. */
export function copyOf(value: unknown): unknown {
  return copyWith(new Copier(Number.POSITIVE_INFINITY, true), value);
}

/**
 * Copies the message of a call, so that the caller may change the original. Errors are shared,
 * because some of them, such as a `DOMException`, cannot be rebuilt from their fields. A message
 * that is circular, or has clearly more than `maxBytes`, is returned as it is, so that the encoder
 * reports its fault.
 */
export function copyOfMessage<T>(message: T, maxBytes = DEFAULT_MAX_BYTES): T {
  if (typeof message !== 'object' || message === null) return message;
  return copyWith(new Copier(maxBytes, false), message);
}

/** As `copyOfMessage`, but also returns the message itself if it contains a function. */
export function copyOfData<T>(message: T): T {
  return copyWith(new Copier(DEFAULT_MAX_BYTES, false, true), message);
}

/** As `copyOfMessage`, for options. A signal is shared even if it is a plain object. */
export function copyOfOptions<T>(options: T, maxBytes?: number): T {
  if (!isPlain(options)) return options;
  const { signal } = options;
  const copy = copyOfMessage(options, maxBytes);
  const isSignal = typeof fieldsOf(signal).addEventListener === 'function';
  return isSignal ? { ...copy, signal } : copy;
}

/** Gives each of these methods copies of its arguments, which it may then read at any time. */
export function withCopiedArguments<T extends object>(methods: T): T {
  const entries = Object.entries(methods).map(([name, method]) => [
    name,
    (...args: unknown[]) => method(...args.map((each) => copyOfOptions(each))),
  ]);
  return Object.fromEntries(entries);
}

function copyWith<T>(copier: Copier, value: T): T {
  try {
    return copier.copy(value, 0) as T;
  } catch {
    // A getter that has thrown will also throw when it is encoded.
    return value;
  }
}

class Copier {
  /** Each value takes at least one byte of a message. */
  #bytesLeft: number;
  readonly #copiesErrors: boolean;
  readonly #refusesFunctions: boolean;

  constructor(maxBytes: number, copiesErrors: boolean, refusesFunctions = false) {
    this.#refusesFunctions = refusesFunctions;
    this.#bytesLeft = maxBytes;
    this.#copiesErrors = copiesErrors;
  }

  copy(value: unknown, depth: number): unknown {
    if (typeof value === 'function' && this.#refusesFunctions) throw REFUSED;
    if (typeof value !== 'object' || value === null) return value;
    if (depth > FIXED.maxDecodeDepth) throw REFUSED;
    if (Array.isArray(value)) return this.#list(value, depth + 1);
    const prototype: object | null = Object.getPrototypeOf(value);
    if (isPlainPrototype(prototype)) {
      const fields = this.#fields(value, depth + 1);
      // A dictionary without a prototype must not gain entries such as `constructor`.
      return prototype === null ? Object.setPrototypeOf(fields, null) : fields;
    }
    if (isBytes(value)) {
      this.#count(value.length);
      return copyOfBytes(value);
    }
    if (isDate(value)) return new Date(value.getTime());
    if (isSet(value)) return new Set(this.#list([...value], depth + 1));
    if (this.#copiesErrors && isError(value)) return this.#error(value, depth + 1);
    if (!isMap(value)) return value;
    this.#count(value.size);
    const copy = (part: unknown) => this.copy(part, depth + 1);
    return new Map(Array.from(value, ([key, part]) => [copy(key), copy(part)]));
  }

  #list(list: readonly unknown[], depth: number): unknown[] {
    this.#count(list.length);
    const items: unknown[] = new Array(list.length);
    for (let at = 0; at < items.length; at += 1) items[at] = this.copy(list[at], depth);
    return items;
  }

  #fields(record: object, depth: number): object {
    const fields: Record<string, unknown> = { ...record };
    let count = 0;
    for (const name in fields) {
      count += 1;
      const part = fieldAt(fields, name);
      if ((typeof part === 'object' || typeof part === 'function') && Object.hasOwn(fields, name))
        fields[name] = this.copy(part, depth);
    }
    this.#count(count);
    return fields;
  }

  #error(original: Error, depth: number): Error {
    const copy: Error = Object.setPrototypeOf(new Error(), Object.getPrototypeOf(original));
    for (const name of Object.getOwnPropertyNames(original)) {
      const enumerable = Object.prototype.propertyIsEnumerable.call(original, name);
      const value = this.copy(Reflect.get(original, name), depth);
      Object.defineProperty(copy, name, { value, enumerable, writable: true, configurable: true });
    }
    return copy;
  }

  #count(bytes: number): void {
    this.#bytesLeft -= bytes;
    if (this.#bytesLeft < 0) throw REFUSED;
  }
}
