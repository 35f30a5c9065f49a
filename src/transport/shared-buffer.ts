/**
 * Lets sockets read into one buffer. Otherwise Node.js allocates new memory for each read, and its
 * garbage collection takes half of the time of large messages.
 *
 * This is the option `onread` of `net.Socket`. A server cannot give the option to its sockets, so
 * this file sets the same fields as the constructor does. After an uncaught error in the turn of a
 * read, Node.js goes on with the former buffer. So the whole and the short one begin at one byte.
 */
import type { Duplex } from 'node:stream';

/** The most bytes of one read: two records, so that half of all large records arrive whole. */
export const SHARED_BYTES = 131_072;
/** A short read has room for the end of a large message and for the start of the next. */
export const SHORT_BYTES = 256;

interface Handle {
  /** Negative on Windows. */
  readonly fd?: number;
  useUserBuffer?(buffer: Buffer): void;
}

let shared: Buffer | undefined;
let short: Buffer | undefined;

function wholeBuffer(): Buffer {
  shared ??= Buffer.allocUnsafeSlow(SHARED_BYTES);
  return shared;
}

/** The start of the shared buffer. */
export function shortBuffer(): Buffer {
  short ??= wholeBuffer().subarray(0, SHORT_BYTES);
  return short;
}

/** Null after the socket was destroyed. */
export function handleOf(socket: Duplex): Handle | null | undefined {
  return Reflect.get(socket, '_handle');
}

/**
 * From now on `deliver` gets the data instead of the event `data`. A chunk is valid only during the
 * call. After each chunk `isNextShort` says whether `SHORT_BYTES` are enough for the next read.
 * Returns false, and changes nothing, in a runtime without these fields.
 */
export function readIntoSharedBuffer(
  socket: Duplex,
  deliver: (chunk: Buffer) => void,
  isNextShort: () => boolean,
): boolean {
  const symbols = Object.getOwnPropertySymbols(socket);
  const [bufferKey, callbackKey, nextKey] = ['kBuffer', 'kBufferCb', 'kBufferGen'].map((name) =>
    symbols.find(({ description }) => description === name),
  );
  const handle = handleOf(socket);
  if (!bufferKey || !callbackKey || !nextKey || !handle?.useUserBuffer) return false;
  const whole = wholeBuffer();
  Reflect.set(socket, bufferKey, whole);
  Reflect.set(socket, callbackKey, (length: number) => {
    deliver(whole.subarray(0, length));
  });
  Reflect.set(socket, nextKey, () => (isNextShort() ? shortBuffer() : whole));
  handle.useUserBuffer(whole);
  return true;
}
