import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Bytes, Link, LinkHandlers, SocketAddress } from '../ports.ts';
import { READ_BYTES, retained } from './shared-buffer.ts';
import { SocketReader } from './socket-reader.ts';

// Captured at import, so that fake timers installed later have no effect here.
const nextTick = process.nextTick.bind(process);

/** Makes a link from a socket. Null if the socket is closed already. */
export type MakeLink = (socket: Socket) => Link | null;

/** The link over a connected socket, or null if the socket is closed already. */
export function tcpLink(socket: Socket, isUnauthenticated = false): Link | null {
  const remote = endpoint(socket.remoteAddress, socket.remotePort);
  if (!remote || socket.destroyed) return null;
  return new TcpLink(socket, remote, isUnauthenticated);
}

/** The link over an accepted socket, whose peer is not authenticated yet. */
export function acceptedLink(socket: Socket): Link | null {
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

  constructor(socket: Socket, remote: SocketAddress, isUnauthenticated: boolean) {
    this.#socket = socket;
    this.remote = remote;
    this.#reader = new SocketReader(socket, isUnauthenticated, (chunk) => this.#read(chunk));
    // Installed first: an `error` event without a listener would end the process.
    socket.on('error', (error) => {
      this.#error ??= error;
    });
    // `close` is emitted only once, and `once` would allocate a wrapper for each link of a flood.
    socket.on('close', () => {
      this.#closed = true;
      this.#reader.whenDelivered(() => this.#reportClosed());
    });
  }

  /** Read on demand, so that the links of a flood do not pay for an address that nobody reads. */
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
    this.#handlers?.data(this.#isKept ? chunk : retained(chunk));
    // A full read suggests that more data is waiting, so let other links and timers run first.
    if (chunk.length >= READ_BYTES) this.#reader.yieldTurn();
  }

  get hasUnread(): boolean {
    return this.#reader.hasUnread;
  }

  hurry(): void {
    this.#reader.hurry();
  }

  keep(): void {
    this.#reader.isUnauthenticated = false;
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
    // Keep reading, or the peer's FIN is never seen. A link that was never opened discards data.
    if (!this.hasUnread) this.#socket.resume();
  }

  destroy(): void {
    if (this.#destroyed) return;
    this.#destroyed = true;
    resetSocket(this.#socket);
  }
}

/** Writes to a stream. Several pieces are corked, so that they leave in one system call. */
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
  /** Set if the stream is itself a link. */
  hurry?(): void;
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

/** Unmaps an IPv4 address, which a dual-stack listener sees as `::ffff:1.2.3.4`. */
export function plainHost(address: string): string {
  const mapped = /^::ffff:(\d+\.\d+\.\d+\.\d+)$/i.exec(address);
  return mapped?.[1] ?? address;
}
