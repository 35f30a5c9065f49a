/**
 * A POST request on the direct path of `toNode`. `caller` gets an ordinary `Request`, but most such
 * functions read only headers. So the handler takes the body from Node.js, which is faster than
 * reading it through the web stream of that `Request`.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { bodyOf, parsedBody } from './body.ts';
import type { Core, Incoming } from './exchange.ts';
import { addHeaders, parserResultOf, signalOf, urlOf } from './node-request.ts';
import { Refusal } from './refusal.ts';

export class NodeIncoming implements Incoming {
  readonly request: Request;
  readonly signal: AbortSignal;
  readonly #req: IncomingMessage;
  readonly #core: Core;
  /** Resolves with the whole body, or with the reason why there is none. */
  readonly #received: Promise<Uint8Array | Refusal>;
  #settle: (result: Uint8Array | Refusal) => void = () => {};

  /** Throws if a `Request` cannot represent the request. */
  constructor(req: IncomingMessage, res: ServerResponse, core: Core) {
    this.#req = req;
    this.#core = core;
    this.signal = signalOf(res);
    const pull = async (controller: ReadableStreamDefaultController<Uint8Array>) => {
      controller.enqueue(new Uint8Array(await this.#bytes()));
      controller.close();
    };
    const body = new ReadableStream<Uint8Array>({ pull }, { highWaterMark: 0 });
    // Not passed as an object literal, because web applications type-check this file against the
    // DOM types, which lack `duplex`.
    const init = { method: 'POST', body, signal: this.signal, duplex: 'half' } as const;
    this.request = new Request(urlOf(req), init);
    addHeaders(req, this.request.headers);
    this.#received = new Promise((resolve) => {
      this.#settle = resolve;
    });
    if (req.readableEnded) this.#takeParserResult();
    else this.#listen();
  }

  async body(): Promise<Readonly<Record<string, unknown>>> {
    const { limits, clock } = this.#core;
    // If `caller` has taken the body, fail in the same way as on the general path.
    if (this.request.bodyUsed || this.request.body?.locked)
      return bodyOf(this.request, limits, clock);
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
