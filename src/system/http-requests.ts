/** The running requests of the HTTP servers in this process, for a shutdown. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Server, ServerResponse } from 'node:http';
import { FIXED } from '../limits.ts';
import type { Clock } from '../ports.ts';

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
  readonly #onRequest = (message: unknown): void => this.#add(message as RequestStart);

  constructor() {
    subscribe(CHANNEL, this.#onRequest);
  }

  /**
   * Waits for the running requests, except for event streams, which never end. Resolves to the
   * number of requests that still run after `FIXED.httpDrainMs`.
   */
  async drain(
    clock: Clock,
    { closesServers }: { readonly closesServers: boolean },
  ): Promise<number> {
    const deadline = clock.now() + FIXED.httpDrainMs;
    for (;;) {
      if (closesServers) this.#closeServers();
      const running = [...this.#running].filter((response) => !isEventStream(response));
      if (running.length === 0 || clock.now() >= deadline) return running.length;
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
