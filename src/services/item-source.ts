/** Reads and closes the kinds of stream that a method may return. */
import type { Readable } from 'node:stream';
import { types } from 'node:util';
import { isBytes, isStream } from '../codec/realm.ts';
import { fieldsOf, isPlain } from '../fields.ts';

/**
 * A Readable of bytes joins all that it has buffered into one chunk, which may exceed a message.
 */
const MAX_CHUNK_BYTES = 131_072;

/** How many values of an unsent reply are searched for streams, since it may be large or cyclic. */
const MAX_DISCARDED = 200;

export interface ItemSource {
  next(): IteratorResult<unknown> | PromiseLike<IteratorResult<unknown>>;
  /** Ends the source, even while `next` is pending. */
  close(): unknown;
  /** Makes `next` return the pieces of an item that is too large. False if it must stay whole. */
  split?(item: unknown): boolean;
}

/** A result that is no stream is the only item. */
export function sourceOf(result: unknown): ItemSource {
  if (!isStream(result)) {
    const only = [result].values();
    return { next: () => only.next(), close() {} };
  }
  if (isWebStream(result)) {
    const hasBytes = isByteStream(result);
    // The iterator of a web stream, such as a body of `fetch`, cannot be ended while it waits.
    const reader = result.getReader();
    const next = async () => {
      const read = (await reader.read()) as IteratorResult<unknown>;
      // On Node.js 20, the web stream of a file has such chunks, which cannot be sent.
      return types.isArrayBuffer(read.value) ? { value: new Uint8Array(read.value) } : read;
    };
    const source = { next, close: () => reader.cancel().catch(ignore) };
    return hasBytes ? splittable(source) : source;
  }
  const iterator = result[Symbol.asyncIterator]();
  const next = () => iterator.next();
  if (!isReadable(result)) return { next, close: () => iterator.return?.() };
  // An error without a listener would end the process, and the iterator listens only while it runs.
  result.on('error', ignore);
  const close = () => void result.destroy();
  if (result.readableObjectMode !== false) return splittable({ next, close });
  let rest: unknown;
  const split = async (): Promise<IteratorResult<unknown>> => {
    const whole = rest === undefined ? await iterator.next() : { value: rest };
    const { value } = whole;
    rest =
      Buffer.isBuffer(value) && value.length > MAX_CHUNK_BYTES
        ? value.subarray(MAX_CHUNK_BYTES)
        : undefined;
    return rest === undefined ? whole : { value: (value as Buffer).subarray(0, MAX_CHUNK_BYTES) };
  };
  return splittable({ next: split, close });
}

/** A piece that is still too large is split again, because the limit of a message may be low. */
function splittable({ next, close }: ItemSource): ItemSource {
  let pieces: unknown[] = [];
  const split = (item: unknown) => {
    if (typeof item !== 'string' && !isBytes(item)) return false;
    pieces = [...piecesOf(item), ...pieces];
    return true;
  };
  return { next: () => (pieces.length > 0 ? { value: pieces.shift() } : next()), close, split };
}

function* piecesOf(chunk: string | Uint8Array): Generator<string | Uint8Array> {
  const size = Math.min(MAX_CHUNK_BYTES, Math.ceil(chunk.length / 2));
  for (let start = 0, end = size; start < chunk.length; start = end, end += size) {
    // The two halves of a surrogate pair stay together.
    if (typeof chunk === 'string' && (chunk.codePointAt(end - 1) ?? 0) > 0xffff) end += 1;
    yield typeof chunk === 'string' ? chunk.slice(start, end) : chunk.subarray(start, end);
  }
}

/** In any other web stream, an array of bytes may be a frame that must stay whole. */
function isByteStream(stream: ReadableStream<unknown>): boolean {
  try {
    stream.getReader({ mode: 'byob' }).releaseLock();
    return true;
  } catch {
    return false;
  }
}

/** Closes a result that nobody will read, so that it frees its file or its connection. */
export function discard(result: unknown): void {
  const close = async () => sourceOf(result).close();
  if (isStream(result)) close().catch(ignore);
}

/** Closes a value that is not sent, or the streams inside it, as in `{ files: [{ body }] }`. */
export function discardAll(unsent: unknown): void {
  const parts = [unsent];
  for (const part of parts) {
    try {
      discard(part);
      const room = MAX_DISCARDED - parts.length;
      if (room <= 0) continue;
      if (Array.isArray(part)) parts.push(...part.slice(0, room));
      if (!isPlain(part)) continue;
      for (const name of Object.keys(part).slice(0, room))
        parts.push(Object.getOwnPropertyDescriptor(part, name)?.value);
    } catch {
      // A revoked proxy cannot be examined.
    }
  }
}

function isWebStream(stream: object): stream is ReadableStream<unknown> {
  return typeof fieldsOf(stream).getReader === 'function';
}

/** Uses duck typing, because many libraries bring their own copy of `Readable`. */
function isReadable(stream: object): stream is Readable {
  const { destroy, on } = fieldsOf(stream);
  return typeof destroy === 'function' && typeof on === 'function';
}

function ignore(): void {}
