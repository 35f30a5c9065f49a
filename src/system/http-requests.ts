/** The running requests of the HTTP servers in this process, for a shutdown. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Server, ServerResponse } from 'node:http';
import { FIXED } from '../limits.ts';
import type { Clock } from '../ports.ts';
import { openPageStreams } from './page-streams.ts';

/** A built-in channel of Node.js. Frameworks such as Next.js give no other access to the server. */
const CHANNEL = 'http.server.request.start';
const POLL_MS = 20;

interface RequestStart {
  readonly response: ServerResponse;
  readonly server: Server;
}

export class HttpRequests {
  readonly #running = new Set<ServerResponse>();
  readonly #servers = new Set<Server>();
  /** All calls of `drain` share this time, so that a stop has one bound however often it drains. */
  #remainingMs: number = FIXED.httpDrainMs;
  readonly #onRequest = (message: unknown): void => this.#add(message as RequestStart);

  constructor() {
    subscribe(CHANNEL, this.#onRequest);
  }

  /**
   * Waits for the running requests, except for event streams, which never end. Resolves to the
   * number of requests that still run when `FIXED.httpDrainMs` have been spent waiting.
   */
  async drain(
    clock: Clock,
    { closesServers }: { readonly closesServers: boolean },
  ): Promise<number> {
    const deadline = clock.now() + this.#remainingMs;
    for (;;) {
      if (closesServers) this.#closeServers();
      const count = this.#countFinite();
      this.#remainingMs = deadline - clock.now();
      if (count === 0 || this.#remainingMs <= 0) return count;
      await new Promise<void>((resolve) => clock.setTimeout(resolve, POLL_MS));
    }
  }

  /** Whether an open server has had a request. */
  get hasServers(): boolean {
    return this.#servers.size > 0;
  }

  close(): void {
    unsubscribe(CHANNEL, this.#onRequest);
  }

  /**
   * Counts the responses that will end by themselves, which excludes event streams. Servers such as
   * Hono hide a response's content type, so a stream of `chartmesh/web` is also recognized by its
   * request. An application may have a similar route, so at most as many responses are excluded
   * that way as the web handlers have open streams with a hidden content type.
   */
  #countFinite(): number {
    const all = [...this.#running];
    const running = all.filter((response) => !isEventStream(response));
    const visible = all.filter((response) => isEventStream(response) && answersWatch(response));
    const hidden = Math.max(0, openPageStreams() - visible.length);
    return running.length - Math.min(running.filter(answersWatch).length, hidden);
  }

  #closeServers(): void {
    for (const server of this.#servers) if (server.listening) server.close();
    // A keep-alive connection would bring further requests.
    for (const response of this.#running) {
      if (!response.headersSent) response.setHeader('connection', 'close');
    }
  }

  #add({ response, server }: RequestStart): void {
    this.#running.add(response);
    response.once('close', () => this.#running.delete(response));
    if (this.#servers.has(server)) return;
    this.#servers.add(server);
    server.once('close', () => this.#servers.delete(server));
  }
}

function isEventStream(response: ServerResponse): boolean {
  return String(response.getHeader('content-type')).startsWith('text/event-stream');
}

/**
 * Whether this response has begun, and answers the request with which a browser opens a stream of
 * `chartmesh/web`.
 */
function answersWatch({ headersSent, req }: ServerResponse): boolean {
  return headersSent && req.method === 'POST' && /\/watch\/?(\?|$)/.test(req.url ?? '');
}
