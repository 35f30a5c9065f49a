/** Reads and closes the kinds of stream that a method may return. */
import type { Readable } from 'node:stream';
import { isStream } from '../codec/realm.ts';
import { fieldsOf, isPlain } from '../fields.ts';

/**
 * A Readable of bytes joins all that it has buffered into one chunk, which may exceed a message.
 */
const MAX_CHUNK_BYTES = 131_072;

export interface ItemSource {
  next(): IteratorResult<unknown> | PromiseLike<IteratorResult<unknown>>;
  /** Ends the source, even while `next` is pending. */
  close(): unknown;
}

/** A result that is no stream is the only item. */
export function sourceOf(result: unknown): ItemSource {
  if (!isStream(result)) {
    const only = [result].values();
    return { next: () => only.next(), close() {} };
  }
  if (isWebStream(result)) {
    // The iterator of a web stream, such as a body of `fetch`, cannot be ended while it waits.
    const reader = result.getReader();
    const next = () => reader.read() as Promise<IteratorResult<unknown>>;
    return { next, close: () => reader.cancel().catch(ignore) };
  }
  const iterator = result[Symbol.asyncIterator]();
  const next = () => iterator.next();
  if (!isReadable(result)) return { next, close: () => iterator.return?.() };
  // An error without a listener would end the process, and the iterator listens only while it runs.
  result.on('error', ignore);
  const close = () => void result.destroy();
  if (result.readableObjectMode !== false) return { next, close };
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
  return { next: split, close };
}

/** Closes a result that nobody will read, so that it frees its file or its connection. */
export function discard(result: unknown): void {
  const close = async () => sourceOf(result).close();
  if (isStream(result)) close().catch(ignore);
}

/** Closes an item that cannot be sent, or the streams in its fields, as in `{ type, body }`. */
export function discardAll(item: unknown): void {
  const fields = isPlain(item) ? Object.values(Object.getOwnPropertyDescriptors(item)) : [];
  for (const part of [item, ...fields.map(({ value }) => value)]) discard(part);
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
