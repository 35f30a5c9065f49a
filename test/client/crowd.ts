/** A simulated site whose `caller` reads sessions from a store that answers one query at a time. */
import * as v from 'valibot';
import { onTestFinished, vi } from 'vitest';
import { assign, createMachine } from 'xstate';
import { connect } from '../../src/client/index.ts';
import { defineKind, entities } from '../../src/durable/index.ts';
import { createSimulation, seededRandom } from '../../src/testing/index.ts';
import { type Caller, expose, web } from '../../src/web/index.ts';

const SOURCES = { createSimulation, defineKind, entities, expose, web };
const machine = createMachine({
  context: { votes: 0 },
  on: { '*': { actions: assign({ votes: ({ context }) => context.votes + 1 }) } },
});

/** With this time for each query, five pages are worth one second of look-ups. */
const QUERY_MS = 200;

interface SiteOptions {
  /** The build of the handlers. Default: the sources. */
  readonly server?: typeof SOURCES;
  /** The `connect` of another build. */
  readonly client?: typeof connect;
  /** The number of handlers, which share the store and take requests in turn. */
  readonly processes?: number;
  readonly hasMiddleware?: boolean;
}

export async function openSite(options: SiteOptions = {}) {
  const { server = SOURCES, client: connectTo = connect, processes = 1 } = options;
  const sim = server.createSimulation({ seed: 1, nodes: 1, maxTraceLines: 1 });
  sim.start();
  await sim.advance(2_000);
  const { clock } = sim;
  const kind = server.defineKind({ name: 'ballots', machine });
  const ballots = server.entities(sim.node('n1').cluster, kind);
  await sim.settle(ballots.create('a'));
  const sleep = (ms: number) => new Promise<void>((wake) => clock.setTimeout(wake, ms));

  let freeAt = 0;
  const sessions = {
    lookUps: 0,
    /** Replace it for a store that behaves differently. */
    async find(id: string): Promise<Caller | null> {
      freeAt = Math.max(freeAt, clock.now()) + QUERY_MS;
      await sleep(freeAt - clock.now());
      return { id };
    },
  };
  function lookUp({ headers }: Request) {
    sessions.lookUps += 1;
    return sessions.find(headers.get('user') ?? '');
  }
  const exposed = server.expose(ballots, {
    read: () => true,
    view: ({ context }) => context,
    events: { vote: null, timelyVote: v.object({ until: v.number() }) },
    send: ({ event }) => event.type === 'vote' || event.until > clock.wallNow(),
  });
  const newHandler = () =>
    server.web({
      caller: (request, session?: Caller | null) => session ?? lookUp(request),
      onError() {},
      kinds: { ballots: exposed },
    });
  let handlers = Array.from({ length: processes }, newHandler);
  function deploy() {
    for (const handler of handlers) handler.close();
    handlers = handlers.map(newHandler);
  }
  onTestFinished(async () => {
    vi.unstubAllGlobals();
    for (const handler of handlers) handler.close();
    await sim.dispose();
  });

  const proxy = {
    /** What the proxy holds back until the response is complete. */
    buffers: 'nothing' as 'nothing' | 'body' | 'everything',
    /** The number of the next requests that never arrive. */
    loses: 0,
    isDown: false,
    /** Whether a request waits until the client has closed the one before it. */
    hasOneConnection: false,
    /** The path of each request, with the status of its response. */
    log: [] as string[],
  };
  const connections = new Set<AbortController>();
  let turn = 0;
  async function request(url: string, init: RequestInit): Promise<Response> {
    const incoming = new Request(url, init);
    const api = handlers[turn++ % processes] as ReturnType<typeof newHandler>;
    const response = await api(incoming, options.hasMiddleware ? await lookUp(incoming) : null);
    proxy.log.push(`${url.replace('http://localhost', '')} ${response.status}`);
    return response;
  }
  async function forward(url: string, init: RequestInit, signal: AbortSignal) {
    if (proxy.isDown) throw new TypeError('The connection was refused');
    if (proxy.loses > 0) return new Promise<never>(() => (proxy.loses -= 1));
    const response = await request(url, { ...init, signal });
    if (proxy.buffers === 'everything') return new Response(await response.text(), response);
    const isHeld = proxy.buffers === 'body';
    const chunks: Uint8Array[] = [];
    const line = new TransformStream<Uint8Array, Uint8Array>({
      transform: (chunk, out) => void (isHeld ? chunks.push(chunk) : out.enqueue(chunk)),
      flush: (out) => out.enqueue(Buffer.concat(chunks)),
    });
    return new Response(response.body?.pipeThrough(line, { signal }), response);
  }
  function fetch(url: string, init: RequestInit): Promise<Response> {
    const before = proxy.hasOneConnection && [...connections].at(-1);
    const connection = new AbortController();
    connections.add(connection);
    init.signal?.addEventListener('abort', () => connection.abort());
    return new Promise((resolve, reject) => {
      connection.signal.addEventListener('abort', () => {
        connections.delete(connection);
        reject(new TypeError('The connection was closed'));
      });
      const send = () => forward(url, init, connection.signal).then(resolve, reject);
      if (before) before.signal.addEventListener('abort', send);
      else void send();
    });
  }

  const pages: ReturnType<typeof newPage>[] = [];
  function newPage(hidden: boolean, number: number) {
    vi.stubGlobal('document', Object.assign(new EventTarget(), { hidden }));
    vi.stubGlobal('navigator', { onLine: true });
    vi.stubGlobal('location', { href: 'http://localhost/' });
    vi.stubGlobal('addEventListener', () => {});
    const client = connectTo<ReturnType<typeof newHandler>>('http://localhost/', {
      clock,
      random: seededRandom(number),
      headers: () => ({ user: `user-${number}` }),
      fetch,
    });
    const ballot = client.entity('ballots', 'a');
    ballot.subscribe(() => {});
    return { client, ballot, connection: () => client.connection.getSnapshot() };
  }
  function open(hidden = false) {
    const page = newPage(hidden, pages.length + 1);
    pages.push(page);
    return page;
  }

  let votes = 0;
  return {
    sim,
    sleep,
    sessions,
    proxy,
    open,
    deploy,
    /** Cuts all connections, and refuses new ones for a second. */
    crash() {
      proxy.isDown = true;
      for (const connection of [...connections]) connection.abort();
      deploy();
      clock.setTimeout(() => (proxy.isDown = false), 1_000);
    },
    /** Opens pages one after another, and resets the counts. Every `hiddenEach`-th one is hidden. */
    async fill(count: number, hiddenEach = Number.POSITIVE_INFINITY) {
      for (let number = 1; number <= count; number += 1) {
        open(number % hiddenEach === 0);
        await sim.advance(Math.round(45_000 / count));
      }
      await sim.advance(2_000);
      sessions.lookUps = 0;
      proxy.log.length = 0;
    },
    /** Sends a request without a client. */
    post(path: string, body: object = { entities: [], poll: true }) {
      const headers = { user: `visitor-${turn}`, 'content-type': 'application/json' };
      const init = { method: 'POST', headers, body: JSON.stringify(body) };
      return request(`http://localhost${path}`, init);
    },
    /** The number of pages with each status of the connection. */
    statuses() {
      const counts: Record<string, number> = {};
      for (const { status } of pages.map((page) => page.connection())) {
        counts[status] = (counts[status] ?? 0) + 1;
      }
      return counts;
    },
    /** Changes the entity, and returns the whole seconds until all pages show that, or Infinity. */
    async secondsUntilCurrent() {
      await sim.settle(ballots.get('a').ask({ type: 'vote' }));
      votes += 1;
      for (let seconds = 1; seconds <= 200; seconds += 1) {
        await sim.advance(1_000);
        const states = pages.map(({ ballot }) => ballot.getSnapshot());
        if (states.every(({ context, stale }) => context?.votes === votes && !stale))
          return seconds;
      }
      return Number.POSITIVE_INFINITY;
    },
  };
}
