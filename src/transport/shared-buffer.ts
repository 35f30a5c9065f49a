/**
 * Lets dialled sockets read into one shared buffer, with the option `onread`. Otherwise Node.js
 * allocates a buffer for each read, and collecting those slows large messages down. Accepted
 * sockets cannot use it, since a server has no such option.
 */
import { connect, type Socket, type TcpNetConnectOpts } from 'node:net';

/** The size of Node.js's own read buffers. */
export const READ_BYTES = 65_536;

let shared: Buffer | undefined;

/** Like `connect`, but a chunk of the event `data` is valid only during that event. */
export function connectSharing(options: TcpNetConnectOpts): Socket {
  shared ??= Buffer.allocUnsafeSlow(READ_BYTES);
  const buffer = shared;
  const callback = (length: number): boolean => {
    socket.emit('data', buffer.subarray(0, length));
    return true;
  };
  const socket = connect({ ...options, onread: { buffer, callback } });
  return socket;
}

/** Copies a chunk if it lies in the shared buffer, so that later reads do not overwrite it. */
export function retained(chunk: Uint8Array): Uint8Array {
  return chunk.buffer === shared?.buffer ? Buffer.from(chunk) : chunk;
}
