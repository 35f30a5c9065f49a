import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Bytes, Link, LinkHandlers, SocketAddress } from '../ports.ts';
import { lasting, READ_BYTES } from './shared-buffer.ts';
import { SocketReader } from './socket-reader.ts';

// Taken at import, so fake timers installed later do not stop it.
const nextTick = process.nextTick.bind(process);

/** Makes a link from a socket. Null if the socket is closed already. */
export type MakeLink = (socket: Socket) => Link | null;

/** The link over a connected socket, or null if the socket is closed already. */
export function tcpLink(socket: Socket, isStranger = false): Link | null {
  const remote = endpoint(socket.remoteAddress, socket.remotePort);
  if (!remote || socket.destroyed) return null;
  return new TcpLink(socket, remote, isStranger);
}

/** The link over an accepted socket, whose peer has proven nothing yet. */
export function strangersLink(socket: Socket): Link | null {
  return tcpLink(socket, true);
}

class TcpLink implements Link {
  readonly remote: SocketAddress;
  readonly channelBinding = null;
  readonly #socket: Socket;
  readonly #reader: SocketReader;
  #handlers: LinkHandlers | null = null;
  #error: Error | null = null;
  #isKept = false;
  #destroyed = false;
  #closed = false;

  constructor(socket: Socket, remote: SocketAddress, isStranger: boolean) {
    this.#socket = socket;
    this.remote = remote;
    this.#reader = new SocketReader(socket, isStranger, (chunk) => this.#read(chunk));
    // Installed first: an `error` event without a listener would end the process.
    socket.on('error', (error) => {
      this.#error ??= error;
    });
    // `close` comes only once. `once` would create a wrapper for each stranger.
    socket.on('close', () => {
      this.#closed = true;
      this.#reader.whenDelivered(() => this.#reportClosed());
    });
  }

  /** Read on demand, since a flood would pay for an address which nobody reads. */
  get local(): SocketAddress {
    const { localAddress, localPort } = this.#socket;
    return endpoint(localAddress, localPort) ?? { host: '', port: 0 };
  }

  claimProblem(): null {
    return null;
  }

  open(handlers: LinkHandlers): void {
    this.#handlers = handlers;
    if (this.#closed) {
      nextTick(() => handlers.closed(this.#error));
      return;
    }
    this.#reader.open();
    this.#socket.on('drain', () => {
      if (!this.#destroyed) this.#handlers?.drain();
    });
    this.#socket.resume();
  }

  #reportClosed(): void {
    const handlers = this.#handlers;
    // Closed sockets stay in memory for a while, and must not keep the handlers there.
    this.#handlers = null;
    handlers?.closed(this.#error);
  }

  #read(chunk: Uint8Array): void {
    if (this.#destroyed) return;
    this.#handlers?.data(this.#isKept ? chunk : lasting(chunk));
    // After a full read more data waits.
    if (chunk.length >= READ_BYTES) this.#reader.yieldTurn();
  }

  get hasUnread(): boolean {
    return this.#reader.hasUnread;
  }

  keep(): void {
    this.#reader.isStranger = false;
    this.#isKept = true;
    this.#socket.setNoDelay(true);
    this.#socket.setKeepAlive(true);
  }

  write(bytes: Bytes): boolean {
    // A write after the end of either side would turn a normal end into an error.
    return this.#socket.writable && writeTo(this.#socket, bytes);
  }

  writePieces(pieces: readonly Uint8Array[]): boolean {
    return this.write(pieces);
  }

  get queuedBytes(): number {
    return this.#socket.writableLength;
  }

  get flushedBytes(): number {
    // `bytesWritten` also counts the bytes still queued in the stream.
    return Math.max(0, this.#socket.bytesWritten - this.#socket.writableLength);
  }

  end(): void {
    if (this.#destroyed) return;
    this.#socket.end();
    // The FIN of the peer is seen only by reading. A link never opened discards the data.
    if (!this.hasUnread) this.#socket.resume();
  }

  destroy(): void {
    if (this.#destroyed) return;
    this.#destroyed = true;
    resetSocket(this.#socket);
  }
}

/** Several pieces leave in one call of the system. */
export function writeTo(stream: Duplex, bytes: Bytes): boolean {
  if (bytes instanceof Uint8Array) return stream.write(bytes);
  stream.cork();
  let hasRoom = true;
  for (const piece of bytes) hasRoom = stream.write(piece);
  stream.uncork();
  return hasRoom;
}

/** What a link needs of a socket, besides its stream. */
export type RawSocket = Duplex & {
  setKeepAlive(isOn: boolean): unknown;
  resetAndDestroy(): unknown;
};

export function resetSocket(socket: RawSocket): void {
  const { destroyed, writableEnded, writableLength } = socket;
  if (destroyed) return;
  // Once a FIN has been sent, libuv refuses the reset, and the socket would never close.
  if (writableEnded && writableLength === 0) socket.destroy();
  else socket.resetAndDestroy();
}

export function endpoint(host: string | undefined, port: number | undefined): SocketAddress | null {
  return host === undefined || port === undefined ? null : { host: plainHost(host), port };
}

/** Gives a machine one address: a dual-stack listener sees IPv4 callers as `::ffff:1.2.3.4`. */
export function plainHost(address: string): string {
  const mapped = /^::ffff:(\d+\.\d+\.\d+\.\d+)$/i.exec(address);
  return mapped?.[1] ?? address;
}
