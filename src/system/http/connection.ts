/** An open HTTP/1 connection, and what a shutdown needs to know about it. */
import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Clock } from '../../ports.ts';

export class Connection {
  /** The running responses. There are several only if the client pipelines its requests. */
  readonly responses: ServerResponse[] = [];
  /** When the connection was opened, or its last response was sent. */
  usedAt: number;
  readonly #socket: Socket;
  readonly #clock: Clock;
  /** The counters of the socket at `usedAt`. */
  #readBytes = 0;
  #writtenBytes = 0;

  constructor(socket: Socket, clock: Clock) {
    this.#socket = socket;
    this.#clock = clock;
    this.usedAt = clock.now();
  }

  /**
   * `receiving` means that a part of a request's headers has arrived. A `retired` connection brings
   * no further request, because it is closing or has been upgraded, for example to a WebSocket.
   */
  get state(): 'responding' | 'receiving' | 'idle' | 'retired' {
    if (this.responses.length > 0) return 'responding';
    const { writable, bytesRead, bytesWritten } = this.#socket;
    // Bytes that belong to no response reveal an upgrade. A listener for the event `upgrade` would
    // change how the server treats such requests.
    if (!writable || bytesWritten > this.#writtenBytes) return 'retired';
    return bytesRead > this.#readBytes ? 'receiving' : 'idle';
  }

  add(response: ServerResponse): void {
    this.responses.push(response);
    response.on('close', () => this.#remove(response));
  }

  /** Asks the client to send its next request over a new connection. */
  refuseReuse(): void {
    const last = this.responses.at(-1);
    if (last && !last.headersSent) last.setHeader('connection', 'close');
  }

  /** Spares a connection that has had no request, since clients do not retry a first request. */
  closeIfIdle(): void {
    if (this.#writtenBytes > 0 && this.state === 'idle') this.#socket.destroy();
  }

  #remove(response: ServerResponse): void {
    const index = this.responses.indexOf(response);
    if (index < 0) return;
    this.responses.splice(index, 1);
    this.usedAt = this.#clock.now();
    this.#writtenBytes = this.#socket.bytesWritten;
    // The rest of an upload that was answered early must not look like a new request.
    this.#readBytes = response.req.complete ? this.#socket.bytesRead : Number.POSITIVE_INFINITY;
  }
}
