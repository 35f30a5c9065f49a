/**
 * Lets dialled sockets read into one buffer, by the option `onread`. Otherwise Node.js allocates
 * memory for each read, whose collection slows large messages. A server cannot give the option to
 * the sockets that it accepts.
 */
import { connect, type Socket, type TcpNetConnectOpts } from 'node:net';

/** As much as Node.js reads at once into memory of its own. */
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

/** The bytes of a chunk in memory that no later read overwrites. */
export function lasting(chunk: Uint8Array): Uint8Array {
  return chunk.buffer === shared?.buffer ? Buffer.from(chunk) : chunk;
}
