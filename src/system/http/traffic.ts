/** Tracks the HTTP servers, connections and requests of this process, each until it closes. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { ServerResponse } from 'node:http';
import type { Http2Session, IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import type { Server, Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import type { Clock } from '../../ports.ts';
import { Connection } from './connection.ts';
import { type HttpServer, httpServerOf } from './undocumented.ts';

/** Built-in channels of Node.js. Frameworks such as Next.js give no other access to the server. */
const REQUESTS = 'http.server.request.start';
const SOCKETS = 'net.server.socket';

/** The initial window of HTTP/2. A smaller response leaves the host within a round trip or two. */
const LARGE_RESPONSE_BYTES = 65_535;
/**
 * The slowest download that a stop waits for, which is 2 Mbit/s. Nothing shows when a response has
 * arrived, because a client with a pool may neither read nor close its idle connection.
 */
const SLOWEST_BYTES_PER_MS = 250;
const LONGEST_TRANSIT_MS = 8_000;

interface RequestStart {
  readonly response: ServerResponse;
  readonly socket: Socket;
  readonly server: HttpServer;
}

export class HttpTraffic {
  /** The servers that have had a connection, each with a function that stops tracking it. */
  readonly servers = new Map<HttpServer, () => void>();
  readonly connections = new Map<Socket, Connection>();
  /**
   * When each connection was accepted that is still in its TLS handshake, or has not had its first
   * HTTP/2 request. The key is its addresses, because later events name another socket object.
   */
  readonly handshakes = new Map<string, number>();
  /** The HTTP/2 sessions that have had a request, with their sockets. */
  readonly sessions = new Map<Http2Session, Socket>();
  /** The running HTTP/2 requests, with their headers. */
  readonly streams = new Map<ServerHttp2Stream, IncomingHttpHeaders>();
  /** Until when the large responses that each HTTP/2 socket has sent may still be in transit. */
  readonly downloads = new Map<Socket, number>();
  /** How many connections and HTTP/1 requests have arrived so far. */
  arrivals = 0;
  readonly #http1Servers = new Set<HttpServer>();
  /**
   * Whether the process may still call its own HTTP/2 servers, as when a step calls its gRPC API.
   * Those servers then keep listening, and the sessions from this host stay open.
   */
  #expectsOwnCalls = true;
  /**
   * The requests that a server has received only because it stays open for the node's work. They
   * may keep arriving until the node has stopped, so the node must not wait for them.
   */
  #deferred = new WeakSet<ServerHttp2Stream>();
  readonly #clock: Clock;
  #refusesReuse = false;
  /** The size of `connections` at the next sweep, which thus costs little for each connection. */
  #sweepAt = 1;

  constructor(clock: Clock) {
    this.#clock = clock;
    subscribe(REQUESTS, this.#onRequest);
    subscribe(SOCKETS, this.#onSocket);
  }

  /** Whether an open server has had an HTTP/1 request, or an HTTP/2 session is open. */
  get isServing(): boolean {
    return this.#http1Servers.size > 0 || this.sessions.size > 0;
  }

  /**
   * Like `isServing` for one server. HTTP/2 sessions count only after `endOwnCalls`. A connection
   * before its first request counts too, unless a node has work that may need the server.
   */
  servesRequests(server: HttpServer, nodesHaveWork: boolean): boolean {
    if (this.#http1Servers.has(server)) return true;
    if (nodesHaveWork) return false;
    const hasSessions = 'updateSettings' in server && this.sessions.size > 0;
    if (hasSessions && !this.#expectsOwnCalls) return true;
    return [...this.connections].some(
      ([socket, { state }]) => state !== 'retired' && httpServerOf(socket) === server,
    );
  }

  /** Asks clients to send further requests over new connections. */
  refuseReuse(): void {
    this.#refusesReuse = true;
    for (const connection of this.connections.values()) connection.refuseReuse();
    for (const session of this.sessions.keys()) {
      if (session.destroyed || (this.#expectsOwnCalls && mayBeOwn(session.socket))) continue;
      // This sends GOAWAY, and lets the running requests finish.
      session.close();
    }
  }

  isDeferred(stream: ServerHttp2Stream): boolean {
    return this.#deferred.has(stream);
  }

  /** From now on, HTTP/2 servers and sessions may be closed, and no request is deferred. */
  endOwnCalls(): void {
    this.#expectsOwnCalls = false;
    this.#deferred = new WeakSet();
  }

  close(): void {
    unsubscribe(REQUESTS, this.#onRequest);
    unsubscribe(SOCKETS, this.#onSocket);
    for (const forget of this.servers.values()) forget();
  }

  readonly #onSocket = (message: unknown): void => {
    const { socket } = message as { readonly socket: Socket };
    const server = httpServerOf(socket);
    if (!server || socket.destroyed) return;
    this.arrivals += 1;
    this.#addServer(server);
    if ('setSecureContext' in server || 'updateSettings' in server) this.#addHandshake(socket);
    else this.#connectionOf(socket);
  };

  readonly #onSecure = (socket: TLSSocket): void => {
    if (socket.alpnProtocol === 'h2') return;
    this.handshakes.delete(addressesOf(socket));
    this.#connectionOf(socket);
  };

  readonly #onRequest = (message: unknown): void => {
    const { response, socket, server } = message as RequestStart;
    this.arrivals += 1;
    this.#addServer(server);
    this.#http1Servers.add(server);
    const connection = this.#connectionOf(socket);
    connection.add(response);
    if (this.#refusesReuse) connection.refuseReuse();
  };

  readonly #onStream = (stream: ServerHttp2Stream, headers: IncomingHttpHeaders): void => {
    const { session } = stream;
    if (!session || session.destroyed) return;
    this.streams.set(stream, headers);
    const socket = this.sessions.get(session) ?? this.#addSession(session);
    const { bytesWritten } = socket;
    stream.on('close', () => {
      this.streams.delete(stream);
      if (!socket.destroyed) this.#sent(socket, socket.bytesWritten - bytesWritten);
    });
    if (this.#refusesReuse && this.#expectsOwnCalls) this.#deferred.add(stream);
  };

  #sent(socket: Socket, bytes: number): void {
    if (bytes <= LARGE_RESPONSE_BYTES) return;
    // The buffers of the operating system hold only the end of a very large response.
    const transitMs = Math.min(bytes / SLOWEST_BYTES_PER_MS, LONGEST_TRANSIT_MS);
    const until = Math.max(this.downloads.get(socket) ?? 0, this.#clock.now() + transitMs);
    this.downloads.set(socket, until);
  }

  #addSession(session: Http2Session): Socket {
    this.handshakes.delete(addressesOf(session.socket));
    // `session.socket` is a proxy that ends with the session, but `on` returns the socket itself.
    const socket: Socket = session.socket.on('close', () => this.downloads.delete(socket));
    this.sessions.set(session, socket);
    session.on('close', () => this.sessions.delete(session));
    return socket;
  }

  #addHandshake(socket: Socket): void {
    const key = addressesOf(socket);
    this.handshakes.set(key, this.#clock.now());
    socket.on('close', () => this.handshakes.delete(key));
  }

  #connectionOf(socket: Socket): Connection {
    const known = this.connections.get(socket);
    if (known) return known;
    const connection = new Connection(socket, this.#clock);
    if (socket.destroyed) return connection;
    if (this.connections.size >= this.#sweepAt) this.#sweep();
    this.connections.set(socket, connection);
    socket.on('close', () => this.connections.delete(socket));
    return connection;
  }

  /** A socket that was sent to a child process emits no `close`, but becomes `pending`. */
  #sweep(): void {
    for (const socket of this.connections.keys())
      if (socket.pending) this.connections.delete(socket);
    this.#sweepAt = 2 * this.connections.size + 1;
  }

  #addServer(server: HttpServer): void {
    if (this.servers.has(server)) return;
    const events: Server = server;
    const forget = () => {
      events.off('secureConnection', this.#onSecure).off('stream', this.#onStream);
      events.off('close', forget);
      this.servers.delete(server);
      this.#http1Servers.delete(server);
    };
    events.prependListener('secureConnection', this.#onSecure);
    events.prependListener('stream', this.#onStream);
    events.on('close', forget);
    this.servers.set(server, forget);
  }
}

/**
 * Whether the client is on this host. A Unix socket has neither address, and a connection to any
 * address of 127.0.0.0/8 comes from 127.0.0.1.
 */
function mayBeOwn({ localAddress, remoteAddress }: Socket): boolean {
  return [localAddress, '127.0.0.1', '::ffff:127.0.0.1'].includes(remoteAddress);
}

function addressesOf({ remoteAddress, remotePort, localPort }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localPort}`;
}
