/**
 * A POST request on the direct path of `toNode`. Web streams and abort signals are slow to create,
 * and most `caller` functions read only headers, so both are created when they are first used.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { bodyOf, parsedBody } from './body.ts';
import type { Core, Incoming } from './exchange.ts';
import { addHeaders, parserResultOf, signalOf, urlOf } from './node-request.ts';
import { Refusal } from './refusal.ts';

/** The members of a `Request` that depend on its body. */
const BODY_FIELDS = ['body', 'bodyUsed'];
const BODY_METHODS = ['arrayBuffer', 'blob', 'bytes', 'clone', 'formData', 'json', 'text'];

/** A `Request` that forwards its signal and all uses of its body to a `NodeIncoming`. */
class LazyRequest extends Request {
  readonly #source: NodeIncoming;

  constructor(url: string, source: NodeIncoming) {
    super(url, { method: 'POST' });
    this.#source = source;
  }

  static {
    const define = (name: string, member: PropertyDescriptor & ThisType<LazyRequest>) =>
      Object.defineProperty(LazyRequest.prototype, name, { configurable: true, ...member });
    // Code that copies a request may call its constructor, with the arguments of a `Request`.
    define('constructor', { writable: true, value: Request });
    define('signal', {
      get() {
        return this.#source.signal;
      },
    });
    for (const name of BODY_FIELDS) {
      define(name, {
        get() {
          return Reflect.get(this.#source.withBody, name);
        },
      });
    }
    for (const name of BODY_METHODS) {
      define(name, {
        writable: true,
        value() {
          const { withBody } = this.#source;
          return Reflect.get(withBody, name).call(withBody);
        },
      });
    }
  }
}

export class NodeIncoming implements Incoming {
  readonly request: Request;
  readonly #req: IncomingMessage;
  readonly #res: ServerResponse;
  readonly #core: Core;
  /** Resolves with the whole body, or with the reason why there is none. */
  readonly #received: Promise<Uint8Array | Refusal>;
  #settle: (result: Uint8Array | Refusal) => void = () => {};
  #signal: AbortSignal | undefined;
  #withBody: Request | undefined;

  /** False if a library has replaced the global `Request`, so that `instanceof` would fail. */
  static get isUsable(): boolean {
    return LazyRequest.prototype instanceof Request;
  }

  /** Throws if a `Request` cannot represent the request. */
  constructor(req: IncomingMessage, res: ServerResponse, core: Core) {
    this.#req = req;
    this.#res = res;
    this.#core = core;
    this.request = new LazyRequest(urlOf(req), this);
    addHeaders(req, this.request.headers);
    this.#received = new Promise((resolve) => {
      this.#settle = resolve;
    });
    if (req.readableEnded) this.#takeParserResult();
    else this.#listen();
  }

  get signal(): AbortSignal {
    this.#signal ??= signalOf(this.#res);
    return this.#signal;
  }

  /** An ordinary `Request`, for a `caller` that uses the body. */
  get withBody(): Request {
    if (this.#withBody) {
      // `caller` may have changed the headers since, and a clone must have the current ones.
      const { headers } = this.#withBody;
      for (const name of [...headers.keys()]) headers.delete(name);
      for (const [name, value] of this.request.headers) headers.append(name, value);
      return this.#withBody;
    }
    const pull = async (controller: ReadableStreamDefaultController<Uint8Array>) => {
      controller.enqueue(new Uint8Array(await this.#bytes()));
      controller.close();
    };
    const body = new ReadableStream<Uint8Array>({ pull }, { highWaterMark: 0 });
    const { url, method, headers } = this.request;
    // Not passed as an object literal, because web applications type-check this file against the
    // DOM types, which lack `duplex`.
    const init = { method, headers, body, signal: this.signal, duplex: 'half' } as const;
    this.#withBody = new Request(url, init);
    return this.#withBody;
  }

  async body(): Promise<Readonly<Record<string, unknown>>> {
    const { limits, clock } = this.#core;
    if (this.#withBody) return bodyOf(this.#withBody, limits, clock);
    if (Number(this.#req.headers['content-length']) > limits.bodyBytes) {
      throw new Refusal('too_large');
    }
    const timer = clock.setTimeout(() => this.#settle(new Refusal('timeout')), limits.bodyMs);
    try {
      return parsedBody(await this.#bytes(), limits);
    } finally {
      clock.clearTimeout(timer);
    }
  }

  async #bytes(): Promise<Uint8Array> {
    this.#req.resume();
    const result = await this.#received;
    if (result instanceof Refusal) throw result;
    return result;
  }

  #takeParserResult(): void {
    const body = parserResultOf(this.#req) ?? '';
    const bytes = typeof body === 'string' ? Buffer.from(body) : body;
    this.#settle(bytes.length > this.#core.limits.bodyBytes ? new Refusal('too_large') : bytes);
  }

  /**
   * Starts collecting the body. This must happen before `caller` runs, because middleware that
   * listens for `data` makes the body flow, and earlier chunks would be lost.
   */
  #listen(): void {
    const req = this.#req;
    const chunks: Uint8Array[] = [];
    let length = 0;
    req.pause().on('data', (chunk: Uint8Array | string) => {
      const bytes = typeof chunk === 'string' ? Buffer.from(chunk) : chunk;
      length += bytes.length;
      if (length <= this.#core.limits.bodyBytes) chunks.push(bytes);
      else {
        req.pause();
        this.#settle(new Refusal('too_large'));
      }
    });
    req.on('end', () => this.#settle(Buffer.concat(chunks.splice(0))));
    req.on('close', () => req.readableEnded || this.#settle(new Refusal('bad_request')));
  }
}
