/** Closes the streams of a reply that is not sent, because nobody else would. */
import type { Readable } from 'node:stream';
import { isStream } from '../../codec/realm.ts';
import { fieldsOf, isPlain } from '../../fields.ts';

/** How many values of an unsent reply are searched for streams, since it may be large or cyclic. */
const MAX_DISCARDED = 200;

/** Closes a result that nobody will read, so that it frees its file or its connection. */
export function discard(result: unknown): void {
  if (isStream(result)) close(result).catch(ignore);
}

async function close(stream: AsyncIterable<unknown>): Promise<unknown> {
  if (isWebStream(stream)) return stream.cancel();
  // An error without a listener would end the process.
  if (isReadable(stream)) return stream.on('error', ignore).destroy();
  return stream[Symbol.asyncIterator]().return?.();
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

export function isWebStream(stream: object): stream is ReadableStream<unknown> {
  return typeof fieldsOf(stream).getReader === 'function';
}

/** Uses duck typing, because many libraries bring their own copy of `Readable`. */
export function isReadable(stream: object): stream is Readable {
  const { destroy, on } = fieldsOf(stream);
  return typeof destroy === 'function' && typeof on === 'function';
}

function ignore(): void {}
