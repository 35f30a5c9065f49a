/**
 * Lets a test of the handler run through the direct path of `toNode`. The request and the response
 * of `node:http` are replaced by objects in memory, so that the test keeps its virtual clock.
 * `to-node.test.ts` covers real sockets.
 */
import { EventEmitter } from 'node:events';
import { systemClock } from '../../src/system/clock.ts';
import { toNode } from '../../src/web/index.ts';
import type { Path } from './engines.ts';

/** A real timer for a stalled reader would outlive the test. */
const clock = { ...systemClock, setTimeout: () => null, clearTimeout: () => {} };

/** A real server keeps each open response alive through its socket. */
const openResponses = new Set<MemoryResponse>();

export function through<TApi extends (request: Request) => Promise<Response>>(
  path: Path,
  api: TApi,
): TApi {
  if (path === 'fetch') return api;
  const listener = toNode(api, { clock });
  const bridged = (request: Request) =>
    new Promise<Response>((resolve, reject) => {
      const res = new MemoryResponse(resolve);
      openResponses.add(res);
      res.on('close', () => openResponses.delete(res));
      listener(new MemoryRequest(request) as never, res as never).catch(reject);
      const leave = () => res.destroy();
      // The listener also keeps the request alive, without which its signal would never abort.
      res.on('close', () => request.signal.removeEventListener('abort', leave));
      request.signal.addEventListener('abort', leave);
      if (request.signal.aborted) leave();
    });
  return Object.assign(bridged, api);
}

class MemoryRequest extends EventEmitter {
  readonly method: string;
  readonly url: string;
  readonly headers: Record<string, string>;
  readableEnded = false;
  readonly #reader: ReadableStreamDefaultReader<Uint8Array> | undefined;
  #isFlowing = false;
  #isReading = false;

  constructor({ method, url, headers, body }: Request) {
    super();
    const { host, pathname } = new URL(url);
    this.method = method;
    this.url = pathname;
    this.headers = { host, ...Object.fromEntries(headers) };
    this.#reader = body?.getReader();
  }

  pause(): this {
    this.#isFlowing = false;
    return this;
  }

  resume(): this {
    // The rest of a refused body is not read, since it may be endless.
    this.#isFlowing = this.listenerCount('data') > 0;
    if (!this.#isReading) this.#read().catch(() => this.emit('close'));
    return this;
  }

  async #read(): Promise<void> {
    this.#isReading = true;
    while (this.#isFlowing && !this.readableEnded) {
      const chunk = (await this.#reader?.read())?.value;
      this.readableEnded = chunk === undefined;
      this.emit(chunk ? 'data' : 'end', chunk);
    }
    this.#isReading = false;
  }
}

/** Has no buffer: after each write, it waits until the test reads again. */
class MemoryResponse extends EventEmitter {
  statusCode = 0;
  destroyed = false;
  readonly #headers = new Headers();
  readonly #body: ReadableStream<Uint8Array>;
  #controller: ReadableStreamDefaultController<Uint8Array> | undefined;
  #respond: ((response: Response) => void) | undefined;

  constructor(respond: (response: Response) => void) {
    super();
    this.#respond = respond;
    this.#body = new ReadableStream(
      {
        start: (controller) => {
          this.#controller = controller;
        },
        pull: () => Promise.resolve().then(() => void this.emit('drain')),
        cancel: () => this.destroy(),
      },
      { highWaterMark: 0 },
    );
  }

  setHeader(name: string, value: string): void {
    this.#headers.set(name, value);
  }

  write(data: string | Uint8Array): boolean {
    this.#sendHead();
    this.#controller?.enqueue(Buffer.from(data));
    return false;
  }

  end(last?: string): void {
    if (last) this.write(last);
    this.#controller?.close();
    this.destroy();
  }

  destroy(): void {
    if (this.destroyed) return;
    this.destroyed = true;
    this.#sendHead();
    queueMicrotask(() => this.emit('close'));
  }

  /** The status 499 stands for a connection that was closed before the response. */
  #sendHead(): void {
    const status = this.statusCode || 499;
    const body = status === 204 ? null : this.#body;
    this.#respond?.(new Response(body, { status, headers: this.#headers }));
    this.#respond = undefined;
  }
}
