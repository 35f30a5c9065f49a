/** Reads and closes the kinds of stream that a method may return. */
import { types } from 'node:util';
import { isReadable, isWebStream } from '../actors/association/unsent-streams.ts';
import { isBytes, isStream } from '../codec/realm.ts';

/**
 * A Readable of bytes joins all that it has buffered into one chunk, which may exceed a message.
 */
const MAX_CHUNK_BYTES = 131_072;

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
      // A web stream may have such chunks, which cannot be sent.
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
  if (result.readableObjectMode !== false) return recordsOf({ next, close });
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

/**
 * The items of a Readable in object mode are records, which must stay whole. The exception is
 * `Readable.from` of one buffer or string, whose only item is split.
 */
function recordsOf({ next, close }: ItemSource): ItemSource {
  let count = 0;
  let replaced: ItemSource['next'] | undefined;
  const pieces = splittable({ next: () => ({ done: true, value: undefined }), close });
  const split = (item: unknown) => {
    if (replaced === pieces.next) return pieces.split?.(item) === true;
    if (count > 1 || (typeof item !== 'string' && !isBytes(item))) return false;
    replaced = async () => {
      // If another record follows, this one is returned again, and then refused.
      if (!(await next()).done) return { value: item };
      pieces.split?.(item);
      replaced = pieces.next;
      return pieces.next();
    };
    return true;
  };
  const counted = () => {
    count += 1;
    return (replaced ?? next)();
  };
  return { next: counted, close, split };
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

function ignore(): void {}
