/** A shop on simulated nodes, each with a handler, behind a round-robin proxy. */

import { onTestFinished } from 'vitest';
import { type ConnectOptions, connect } from '../../src/client/index.ts';
import type { Frame } from '../../src/client/protocol.ts';
import { type EntityCluster, entities } from '../../src/durable/index.ts';
import { fieldsOf } from '../../src/fields.ts';
import { createSimulation, type Simulation, seededRandom } from '../../src/testing/index.ts';
import { type Caller, type WebOptions, web } from '../../src/web/index.ts';
import { type Engine, type Path, serve } from './engines.ts';
import { through } from './node-bridge.ts';
import { exposeOrders, type OrderEvent, orderKind } from './orders.ts';

export type Options = Partial<Omit<WebOptions<never, unknown>, 'kinds'>> & {
  engine?: Engine;
  path?: Path;
};

/** `rooms` can be called only once for a name. */
const roomsOn = new WeakMap<object, Parameters<typeof exposeOrders>[0]>();

export function apiOn(
  cluster: EntityCluster,
  { engine = 'entities', path = 'fetch', ...options }: Options = {},
) {
  const handle = serve(engine, cluster, orderKind);
  if (engine === 'rooms') roomsOn.set(cluster, handle);
  const orders = exposeOrders(handle);
  return through(path, web({ caller: callerOf, ...options, kinds: { orders } }));
}

export type Api = ReturnType<typeof apiOn>;

/** The header `user` stands for a login. */
export function callerOf({ headers }: Request): Caller | null {
  const id = headers.get('user');
  const until = headers.get('until');
  return id ? { id, until: until ? Number(until) : undefined } : null;
}

export function requestOf(action: string, body: unknown, headers: object = { user: 'ann' }) {
  return new Request(`http://shop.test/api/${action}`, {
    method: 'POST',
    body: typeof body === 'string' || body instanceof Uint8Array ? body : JSON.stringify(body),
    headers: { 'content-type': 'application/json', ...headers },
  });
}

/** Collects the frames of a response as they arrive. */
export function framesOf(response: Response): Frame[] {
  const frames: Frame[] = [];
  const take = async () => {
    for await (const chunk of response.body ?? []) {
      frames.push(JSON.parse(Buffer.from(chunk).toString().slice('data:'.length)));
    }
  };
  void take();
  return frames;
}

export const statesIn = (frames: readonly Frame[]) =>
  frames.flatMap((frame) => (frame.type === 'state' ? [frame.state] : []));

interface Process {
  readonly api: Api;
  /** Aborts when the process is killed, which resets its connections. */
  readonly life: AbortController;
}

export class WebNodes {
  readonly sim: Simulation;
  /** What `onError` got. */
  readonly errors: { readonly id: string; readonly error: unknown }[] = [];
  /** The requests of clients, as `watch`, `poll`, `ask` or `create`. */
  readonly requests: string[] = [];
  readonly #processes = new Map<string, Process>();
  #clients = 0;
  #events = 0;

  private constructor(nodes: number, seed: number, options: Options) {
    const onError = (error: unknown, id: string) => void this.errors.push({ error, id });
    this.sim = createSimulation({
      seed,
      nodes,
      onStart: ({ name, cluster }) => {
        const api = apiOn(cluster, { onError, ...options });
        this.#processes.set(name, { api, life: new AbortController() });
      },
    });
  }

  /** Opens a shop in which Ann owns the order `o-1`, with a total of 0 cents. */
  static async open({ nodes = 1, seed = 1, ...options }: Options & Record<string, unknown> = {}) {
    const shop = new WebNodes(Number(nodes), Number(seed), options);
    onTestFinished(async () => {
      for (const { api } of shop.#processes.values()) api.close();
      await shop.sim.dispose();
    });
    shop.sim.start();
    await shop.sim.waitForConvergence();
    await shop.sim.advance(2_000);
    await shop.settle(shop.orders().create('o-1', { owner: 'ann', cents: 0 }));
    return shop;
  }

  api(node = 'n1'): Api {
    const found = this.#processes.get(node);
    if (!found) throw new Error(`${node} has never started`);
    return found.api;
  }

  orders(node = 'n1') {
    const { cluster } = this.sim.node(node);
    return roomsOn.get(cluster) ?? entities<typeof orderKind>(cluster, { name: 'orders' });
  }

  settle<T>(promise: Promise<T>): Promise<T> {
    return this.sim.settle(promise, { withinMs: 120_000 });
  }

  /** Sends an event from server-side code, bypassing the web handler. */
  tell(event: Exclude<OrderEvent, { type: 'add' }>, key = 'o-1'): Promise<unknown> {
    return this.settle(this.orders().get(key).ask(event));
  }

  async stored(key = 'o-1', node = 'n1') {
    return (await this.settle(this.orders(node).get(key).snapshot()))?.context;
  }

  /** The status of the response, beside the fields of its body. */
  async answerTo(request: Request, node = 'n1'): Promise<Record<string, unknown>> {
    const response = await this.settle(this.api(node)(request));
    return { status: response.status, ...((await response.json()) as object) };
  }

  ask(user: string, event: object, more: object = {}) {
    const body = { kind: 'orders', key: 'o-1', event, once: `e-${this.#events++}`, ...more };
    return this.answerTo(requestOf('ask', body, { user }));
  }

  /** The response, with its body still unread. */
  stream(headers: object, keys = ['o-1'], node = 'n1'): Promise<Response> {
    const wanted = keys.map((key) => ({ kind: 'orders', key }));
    return this.settle(this.api(node)(requestOf('watch', { entities: wanted }, headers)));
  }

  async watch(...given: Parameters<WebNodes['stream']>): Promise<Frame[]> {
    const frames = framesOf(await this.stream(...given));
    await this.sim.advance(500);
    return frames;
  }

  /** Kills the process, and starts the next one. */
  crash(node: string): void {
    this.#processes.get(node)?.life.abort();
    this.sim.kill(node, { power: false });
    this.sim.start(node);
  }

  /** Like `fetch`, fails when its signal aborts, the process is killed, or the page is offline. */
  readonly fetch = async (url: string, init: RequestInit): Promise<Response> => {
    const all = [...this.#processes.values()];
    const process = all[this.requests.length % all.length];
    if (!process || !init.signal) throw new Error('a request needs a process and a signal');
    if (fieldsOf(fieldsOf(globalThis).navigator).onLine === false)
      throw new TypeError('fetch failed');
    this.requests.push(JSON.parse(String(init.body)).poll ? 'poll' : url.replace(/.*\//, ''));
    const cut = AbortSignal.any([init.signal, process.life.signal]);
    cut.throwIfAborted();
    const reset = new Promise<never>((_, reject) => {
      cut.addEventListener('abort', () => reject(new TypeError('fetch failed')));
    });
    const response = await Promise.race([process.api(new Request(url, init)), reset]);
    const reader = response.body?.getReader();
    reset.catch(() => reader?.cancel());
    const body = new ReadableStream({
      async pull(controller) {
        const read = await Promise.race([reset, reader?.read()]);
        if (read?.value) controller.enqueue(read.value);
        else controller.close();
      },
    });
    return new Response(body, response);
  };

  client(user: string | (() => string), options: ConnectOptions = {}) {
    return connect<Api>('http://shop.test/api', {
      headers: () => ({ user: typeof user === 'string' ? user : user() }),
      fetch: this.fetch,
      clock: this.sim.clock,
      random: seededRandom(this.sim.seed).fork(`client ${this.#clients++}`),
      ...options,
    });
  }
}
