/**
 * Notices the HTTP/2 servers that this process calls itself. The work that a stopping node finishes
 * may need such a server, as when a step calls the gRPC API of its own process.
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Http2Session } from 'node:http2';
import type { Server, Socket } from 'node:net';

/** A built-in channel of Node.js. On Node.js 20, it omits the sockets of `tls.connect`. */
const CLIENT_SOCKETS = 'net.client.socket';
/** A connection is needed only until its first request, so older ones can be forgotten. */
const MAX_CONNECTIONS = 1_000;

export class OwnCalls {
  /** The addresses of the latest connections that this process has made within its host. */
  readonly #connections = new Set<string>();
  /** A socket that connects again is published again. */
  readonly #watched = new WeakSet<Socket>();
  readonly #sessions = new WeakSet<Http2Session>();
  readonly #calledPorts = new Set<number | undefined>();
  #isClosed = false;

  constructor() {
    subscribe(CLIENT_SOCKETS, this.#onSocket);
  }

  /** Checks whether this process is the client of a session that it has accepted. */
  examine(session: Http2Session): void {
    const { remoteAddress, remotePort, localAddress, localPort } = session.socket;
    if (!this.#connections.delete(keyOf(remoteAddress, remotePort, localAddress, localPort)))
      return;
    this.#sessions.add(session);
    this.#calledPorts.add(localPort);
  }

  includes(session: Http2Session): boolean {
    return !this.#isClosed && this.#sessions.has(session);
  }

  haveReached(server: Server): boolean {
    const address = server.address();
    return typeof address === 'object' && address !== null && this.haveReachedPort(address.port);
  }

  haveReachedPort(port: number | undefined): boolean {
    return !this.#isClosed && this.#calledPorts.has(port);
  }

  /** From now on, no session and no server counts as one that this process uses. */
  close(): void {
    unsubscribe(CLIENT_SOCKETS, this.#onSocket);
    this.#isClosed = true;
  }

  readonly #onSocket = (message: unknown): void => {
    const { socket } = message as { readonly socket: Socket };
    if (this.#watched.has(socket)) return;
    this.#watched.add(socket);
    socket.on('connect', () => this.#add(socket));
  };

  #add({ localAddress, localPort, remoteAddress, remotePort }: Socket): void {
    if (!remoteAddress) return;
    // A connection to any address of 127.0.0.0/8 comes from 127.0.0.1.
    if (remoteAddress !== localAddress && localAddress !== '127.0.0.1') return;
    this.#connections.add(keyOf(localAddress, localPort, remoteAddress, remotePort));
    const [oldest] = this.#connections;
    if (oldest && this.#connections.size > MAX_CONNECTIONS) this.#connections.delete(oldest);
  }
}

/** A server that listens on `::` writes an IPv4 address with a prefix. */
function keyOf(...parts: readonly (string | number | undefined)[]): string {
  return parts.join(' ').replaceAll('::ffff:', '');
}
