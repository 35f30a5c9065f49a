/**
 * The format of messages over NATS: a byte for the kind, then the content. The envelope's headers
 * are part of the content, because NATS headers allow only single-line values without leading or
 * trailing spaces.
 */

import { withClass } from '../../../codec/byte-strings.ts';
import { jsonIn, utf8Text } from '../../envelope/bytes.ts';
import type { WireFailure } from '../../envelope/failure.ts';
import type { Headers } from '../../envelope/headers.ts';
import {
  type CarriedAnswer,
  type FrameExtras,
  type RequestFrame,
  readExtras,
  remainingAfter,
  writeExtras,
} from '../../requests/carrier.ts';
import type { NatsMessage } from './connection.ts';

export const KIND = {
  request: 1,
  /** A request without an answer. */
  notify: 2,
  /** Announces a request too large for one message. */
  offer: 3,
  /** Names the subject for the parts of an offered request. */
  take: 4,
  part: 5,
  data: 6,
  failure: 7,
} as const;

/** The fixed fields of a request: kind, TTL, timeout, length of the type, number of headers. */
const FIXED_BYTES = 1 + 8 + 8 + 1 + 1;
const MAX_BYTES_PER_UNIT = 3;

export function writeRequest(frame: RequestFrame): Buffer {
  const { exchange, type, data, headers, ttlMs, timeoutMs } = frame;
  const names = Object.keys(headers);
  let length = type.length;
  for (const name of names) length += 2 + name.length + (headers[name] ?? '').length;
  const buffer = Buffer.allocUnsafe(FIXED_BYTES + MAX_BYTES_PER_UNIT * length + data.length);
  buffer[0] = exchange === 0 ? KIND.notify : KIND.request;
  buffer.writeDoubleLE(ttlMs, 1);
  buffer.writeDoubleLE(timeoutMs, 9);
  let at = 18 + buffer.write(type, 18);
  buffer[17] = at - 18;
  buffer[at] = names.length;
  at += 1;
  for (const name of names) {
    at = writeText(buffer, name, at);
    at = writeText(buffer, headers[name] ?? '', at);
  }
  buffer.set(data, at);
  return buffer.subarray(0, at + data.length);
}

/** Null for an invalid request. `waitedMs` is the time between its first and its last part. */
export function readRequest(
  shard: number,
  bytes: Uint8Array,
  waitedMs: number,
): RequestFrame | null {
  const reader = new FrameReader(bytes);
  const kind = reader.byte();
  if (kind !== KIND.request && kind !== KIND.notify) return null;
  const ttlMs = remainingAfter(reader.double(), waitedMs);
  const timeoutMs = remainingAfter(reader.double(), waitedMs);
  const type = reader.text(reader.byte());
  const headers = reader.headers();
  const data = reader.rest();
  if (data === null || !isTime(ttlMs) || !isTime(timeoutMs)) return null;
  return { exchange: kind === KIND.notify ? 0 : 1, shard, type, data, headers, ttlMs, timeoutMs };
}

export function writeAnswer(answer: CarriedAnswer): Buffer {
  const rest = 'data' in answer ? answer.data : Buffer.from(JSON.stringify(answer.failure));
  const buffer = Buffer.allocUnsafe(1 + rest.length);
  buffer[0] = 'data' in answer ? KIND.data : KIND.failure;
  buffer.set(rest, 1);
  return buffer;
}

/** Null for an invalid answer. */
export function readAnswer(bytes: Uint8Array): CarriedAnswer | null {
  if (bytes[0] === KIND.data) return { data: new Uint8Array(bytes.subarray(1)) };
  if (bytes[0] !== KIND.failure) return null;
  // `readFailure` checks the fields later.
  const failure = jsonIn(utf8Text(bytes.subarray(1))) as WireFailure | undefined;
  return failure === undefined ? null : { failure };
}

export function writeTake(subject: string): Buffer {
  return Buffer.from(`${String.fromCharCode(KIND.take)}${subject}`);
}

export function readTake(bytes: Uint8Array): string {
  return utf8Text(bytes.subarray(1));
}

function writeText(buffer: Buffer, text: string, at: number): number {
  const length = buffer.write(text, at + 2);
  buffer.writeUInt16LE(length, at);
  return at + 2 + length;
}

function isTime(ms: number): boolean {
  return ms >= 0 && ms < Number.POSITIVE_INFINITY;
}

/**
 * Reads the fields of a frame. Reading past the end does not throw, but `rest` then returns null.
 */
class FrameReader {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  byte(): number {
    return this.#bytes[this.#skip(1)] ?? 0;
  }

  double(): number {
    const at = this.#skip(8);
    return this.#at > this.#bytes.length ? 0 : this.#bytes.readDoubleLE(at);
  }

  text(length: number): string {
    const at = this.#skip(length);
    return this.#bytes.toString('utf8', at, at + length);
  }

  headers(): Headers {
    const count = this.byte();
    const headers: Record<string, string> = Object.create(null);
    for (let i = 0; i < count && this.#at <= this.#bytes.length; i += 1) {
      const name = this.text(this.#uint16());
      headers[name] = this.text(this.#uint16());
    }
    return Object.freeze(headers);
  }

  /** A copy, because a view would keep the whole received chunk in memory. */
  rest(): Uint8Array | null {
    if (this.#at > this.#bytes.length) return null;
    return new Uint8Array(this.#bytes.subarray(this.#at));
  }

  #uint16(): number {
    return this.byte() + 256 * this.byte();
  }

  #skip(length: number): number {
    const at = this.#at;
    this.#at += length;
    return at;
  }
}

const HEADER = 'Chartmesh-Extras';
/** Says that the data of a request or a reply is a `Buffer`. */
const BUFFER_HEADER = 'Chartmesh-Buffer';

/** A minimal stand-in for the NATS client's headers object, of which it only calls `encode`. */
export interface ExtrasHeader {
  readonly length: number;
  encode(): Uint8Array;
}

/** The NATS headers for a request or a reply with this data. Undefined if it needs none. */
export function headerOf(data: unknown, extras?: FrameExtras): ExtrasHeader | undefined {
  // JSON has no raw line breaks, so it is a valid header value.
  let lines = extras ? `${HEADER}: ${JSON.stringify(writeExtras(extras))}\r\n` : '';
  if (Buffer.isBuffer(data)) lines += `${BUFFER_HEADER}: 1\r\n`;
  if (lines === '') return undefined;
  const bytes = Buffer.from(`NATS/1.0\r\n${lines}\r\n`);
  return { length: bytes.length, encode: () => bytes };
}

/** Gives the decoded data of a message the class that it was sent with. */
export function restoreClass(data: Uint8Array, { headers }: NatsMessage): void {
  withClass(data, Boolean(headers?.get?.(BUFFER_HEADER)));
}

export function extrasOf({ headers }: NatsMessage): FrameExtras | undefined {
  const json = headers?.get?.(HEADER);
  return json ? readExtras(jsonIn(json)) : undefined;
}
