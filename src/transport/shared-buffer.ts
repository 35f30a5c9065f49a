/**
 * Lets sockets read into one buffer. Otherwise Node.js allocates new memory for each read, and its
 * garbage collection takes half of the time of large messages.
 *
 * This is the option `onread` of `net.Socket`. A server cannot give the option to its sockets, so
 * this file sets the same fields as the constructor does. The buffer never changes: after an
 * uncaught error in the turn of a read, Node.js would go on with the former buffer.
 */
import type { Duplex } from 'node:stream';

/** The most bytes of one read: two records, so that half of all large records arrive whole. */
export const SHARED_BYTES = 131_072;

let shared: Buffer | undefined;

/**
 * From now on `deliver` gets the data instead of the event `data`. A chunk is valid only during the
 * call. Returns false, and changes nothing, in a runtime without these fields.
 */
export function readIntoSharedBuffer(socket: Duplex, deliver: (chunk: Buffer) => void): boolean {
  const symbols = Object.getOwnPropertySymbols(socket);
  const [bufferKey, callbackKey] = ['kBuffer', 'kBufferCb'].map((name) =>
    symbols.find(({ description }) => description === name),
  );
  const handle: { useUserBuffer?(buffer: Buffer): void } | null | undefined = Reflect.get(
    socket,
    '_handle',
  );
  if (!bufferKey || !callbackKey || !handle?.useUserBuffer) return false;
  shared ??= Buffer.allocUnsafeSlow(SHARED_BYTES);
  Reflect.set(socket, bufferKey, shared);
  Reflect.set(socket, callbackKey, (length: number, buffer: Buffer) => {
    deliver(buffer.subarray(0, length));
  });
  handle.useUserBuffer(shared);
  return true;
}
