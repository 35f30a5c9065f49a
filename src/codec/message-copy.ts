/** Makes a deep copy of the message of a call, so that the caller may change the original. */
import { fieldAt } from './field-at.ts';
import { isBytes, isDate, isMap, isPlainPrototype, isSet } from './realm.ts';
import { MAX_PAYLOAD_DEPTH, REFUSED } from './refusal.ts';

/** The limit for a call that is made before its node runs, far above the default of any node. */
const DEFAULT_MAX_BYTES = 16_777_216;

/**
 * Strings, references and errors are shared with the original. A message that is circular, or has
 * clearly more than `maxBytes`, is returned as it is, so that the encoder reports its fault.
 */
export function copyOfMessage<T>(message: T, maxBytes = DEFAULT_MAX_BYTES): T {
  if (typeof message !== 'object' || message === null) return message;
  try {
    return new Copier(maxBytes).copy(message, 0) as T;
  } catch {
    // A getter that has thrown will also throw when it is encoded.
    return message;
  }
}

class Copier {
  /** Each value takes at least one byte of a message. */
  #bytesLeft: number;

  constructor(maxBytes: number) {
    this.#bytesLeft = maxBytes;
  }

  copy(value: unknown, depth: number): unknown {
    if (typeof value !== 'object' || value === null) return value;
    if (depth >= MAX_PAYLOAD_DEPTH) throw REFUSED;
    if (Array.isArray(value)) return this.#list(value, depth + 1);
    if (isPlainPrototype(Object.getPrototypeOf(value))) return this.#fields(value, depth + 1);
    if (isBytes(value)) {
      this.#count(value.length);
      return Buffer.isBuffer(value) ? Buffer.from(value) : new Uint8Array(value);
    }
    if (isDate(value)) return new Date(value.getTime());
    if (isSet(value)) return new Set(this.#list([...value], depth + 1));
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
      if (typeof part === 'object') fields[name] = this.copy(part, depth);
    }
    this.#count(count);
    return fields;
  }

  #count(bytes: number): void {
    this.#bytesLeft -= bytes;
    if (this.#bytesLeft < 0) throw REFUSED;
  }
}
