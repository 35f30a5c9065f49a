import { createServer, type Server } from 'node:net';
import type { Listener, ListenHandlers, SocketAddress } from '../ports.ts';
import { acceptedLink, type MakeLink, plainHost } from './tcp-link.ts';

// Captured at import, so that fake timers installed later do not delay a close.
const { setImmediate } = globalThis;
const nextTick = process.nextTick.bind(process);

/** The queue of the kernel for connections not yet accepted. Linux limits it to `somaxconn`. */
const BACKLOG = 511;

export function tcpListen(
  at: SocketAddress,
  handlers: ListenHandlers,
  makeLink: MakeLink = acceptedLink,
): Listener {
  const listener = new TcpListener(handlers, makeLink);
  listener.bind(at);
  return listener;
}

class TcpListener implements Listener {
  readonly #handlers: ListenHandlers;
  readonly #server: Server;
  readonly #whenFree: (() => void)[] = [];
  #state: 'binding' | 'listening' | 'closing' | 'free' = 'binding';

  constructor(handlers: ListenHandlers, makeLink: MakeLink) {
    this.#handlers = handlers;
    this.#server = createServer({ pauseOnConnect: true });
    this.#server.on('listening', () => this.#listening());
    this.#server.on('error', (error) => this.#failed(error));
    this.#server.on('connection', (socket) => {
      const link = this.#state === 'listening' ? makeLink(socket) : null;
      if (link) return handlers.link(link);
      socket.on('error', () => {});
      socket.destroy();
    });
  }

  bind({ host, port }: SocketAddress): void {
    try {
      this.#server.listen({ host, port, exclusive: true, backlog: BACKLOG });
    } catch (error) {
      const failure = error instanceof Error ? error : new Error(String(error));
      nextTick(() => this.#failed(failure));
    }
  }

  close(done: () => void): void {
    this.#whenFree.push(done);
    if (this.#state === 'listening') this.#free();
    else if (this.#state === 'free') this.#announceFree();
    // Node.js would still start listening after an early close, so wait for the outcome.
    else this.#state = 'closing';
  }

  #listening(): void {
    if (this.#state === 'closing') {
      this.#free();
      return;
    }
    this.#state = 'listening';
    const bound = this.#server.address();
    if (bound === null || typeof bound === 'string') return;
    this.#handlers.listening({ host: plainHost(bound.address), port: bound.port });
  }

  #failed(error: Error & { readonly code?: string | undefined }): void {
    if (this.#state === 'closing') this.#free();
    if (this.#state === 'free') return;
    if (this.#state === 'binding') this.#state = 'free';
    this.#handlers.failed(error);
  }

  #free(): void {
    this.#state = 'free';
    // This closes the listening socket at once. Its callback would wait for the end of every link.
    this.#server.close();
    this.#announceFree();
  }

  #announceFree(): void {
    setImmediate(() => {
      for (const done of this.#whenFree.splice(0)) done();
    });
  }
}
