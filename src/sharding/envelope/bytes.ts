import { plainView } from '../../codec/bytes.ts';
import { isBytes } from '../../codec/realm.ts';
import { PayloadTooLargeError } from '../../errors/sharding.ts';
import { SHARDING } from '../../limits/sharding.ts';

/** The payload of a message. A string is sent as UTF-8. */
export type Bytes = Uint8Array | string;

const NOTHING = new Uint8Array(0);

export function toBytes(bytes: Bytes | undefined): Uint8Array {
  if (bytes === undefined) return NOTHING;
  return typeof bytes === 'string' ? plainView(Buffer.from(bytes)) : bytes;
}

export function utf8Text(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
}

/** Parses untrusted JSON. Returns undefined if it is invalid. */
export function jsonIn(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** True when the buffer has moved to another thread. Then the length is 0, and copying throws. */
export function isDetached(bytes: Uint8Array): boolean {
  if (bytes.length > 0) return false;
  try {
    // Throws for a detached array, without allocating memory.
    bytes.at(0);
    return false;
  } catch {
    return true;
  }
}

/** Converts a handler's result to bytes. Throws if the result cannot be sent. */
export function answerBytes(value: unknown): Uint8Array {
  if (value !== undefined && typeof value !== 'string' && !isBytes(value)) {
    throw new TypeError('a handler must return bytes, a string or nothing');
  }
  const data = toBytes(value);
  if (isDetached(data)) throw new TypeError('the answer was transferred to another thread');
  const max = SHARDING.maxPayloadBytes;
  if (data.length > max) throw new PayloadTooLargeError('answer', data.length, max);
  return data;
}
