/**
 * Notices the servers that this process calls itself. The work that a stopping node finishes may
 * need such a server, as when a step calls the gRPC API of its own process.
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Http2Session } from 'node:http2';
import type { Server, Socket } from 'node:net';

/** A built-in channel of Node.js. On Node.js 20, it omits the sockets of `tls.connect`. */
const CLIENT_SOCKETS = 'net.client.socket';

export class OwnCalls {
  /** The ports of this host to which this process has connected. */
  readonly #ports = new Set<number | undefined>();
  #isClosed = false;

  constructor() {
    subscribe(CLIENT_SOCKETS, this.#onSocket);
  }

  haveReached(server: Server): boolean {
    const address = server.address();
    return typeof address === 'object' && address !== null && this.#ports.has(address.port);
  }

  /** Whether the session comes from this host, and its server is one that this process calls. */
  mayUse(session: Http2Session): boolean {
    if (session.destroyed) return false;
    return this.#ports.has(session.socket.localPort) && isWithinHost(session.socket);
  }

  /** Forgets all calls, and notices no further ones. */
  close(): void {
    unsubscribe(CLIENT_SOCKETS, this.#onSocket);
    this.#isClosed = true;
    this.#ports.clear();
  }

  readonly #onSocket = (message: unknown): void => {
    const { socket } = message as { readonly socket: Socket };
    socket.once('connect', () => {
      if (!this.#isClosed && isWithinHost(socket)) this.#ports.add(socket.remotePort);
    });
  };
}

function isWithinHost({ localAddress, remoteAddress }: Socket): boolean {
  return localAddress !== undefined && localAddress === remoteAddress;
}
