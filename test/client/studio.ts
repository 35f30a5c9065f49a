/** Drawing boards on a simulated node, and browser tabs that show them. */
import * as v from 'valibot';
import { onTestFinished, vi } from 'vitest';
import { assign, setup } from 'xstate';
import { type ConnectOptions, connect } from '../../src/client/index.ts';
import { defineKind, entities } from '../../src/durable/index.ts';
import { type PresenceEvent, trackPresence } from '../../src/machine.ts';
import { rooms } from '../../src/rooms/index.ts';
import { createSimulation, seededRandom } from '../../src/testing/index.ts';
import { expose, type WebOptions, web } from '../../src/web/index.ts';

const SOURCES = { createSimulation, defineKind, entities, expose, rooms, trackPresence, web };

export type Draw = { readonly type: 'draw'; readonly points: number[] };

export const draw = (...points: number[]): Draw => ({ type: 'draw', points });
export const merge = (waiting: Draw, next: Draw) => draw(...waiting.points, ...next.points);

interface StudioOptions {
  /** The build of the server. Default: the sources. */
  readonly server?: typeof SOURCES;
  readonly limits?: WebOptions<never, unknown>['limits'];
  /** False for a page that is neither on HTTPS nor on localhost. */
  readonly hasLocks?: boolean;
}

interface TabOptions extends ConnectOptions {
  /** The `connect` of another build. */
  readonly connect?: typeof connect;
  readonly roundTripMs?: number;
}

function boardMachine(track: typeof trackPresence) {
  return setup({
    types: {
      context: {} as { online: string[]; door: string[]; strokes: number[][] },
      events: {} as PresenceEvent | Draw | { type: 'lift' },
    },
  }).createMachine({
    context: { online: [], door: [], strokes: [] },
    on: {
      presence: { actions: track() },
      'viewer.*': {
        actions: assign({
          door: ({ context, event }) => [...context.door, `${event.by} ${event.type.slice(7)}`],
        }),
      },
      draw: {
        actions: assign({ strokes: ({ context, event }) => [...context.strokes, event.points] }),
      },
      lift: { actions: assign({ strokes: ({ context }) => [...context.strokes, []] }) },
    },
  });
}

/** The Web Locks that the tabs of one browser share. */
function sharedLocks() {
  const held = new Set<string>();
  return {
    async request(name: string, _: object, hold: (lock: object | null) => unknown) {
      if (held.has(name)) return hold(null);
      held.add(name);
      await hold({ name });
      return held.delete(name);
    },
  };
}

/** `boards` are rooms, and `archives` are entities in the store. Each kind has the key `a`. */
export async function openStudio(options: StudioOptions = {}) {
  const { server = SOURCES, limits = {}, hasLocks = true } = options;
  const sim = server.createSimulation({ seed: 1, nodes: 1 });
  sim.start();
  await sim.advance(2_000);
  const { cluster } = sim.node('n1');
  const machine = boardMachine(server.trackPresence);
  const boards = server.rooms(cluster, { name: 'boards', machine });
  const archives = server.entities(cluster, server.defineKind({ name: 'archives', machine }));
  const errors: string[] = [];
  /** The keys for which the rule `read` has run. */
  const read = new Set<string>();
  const sessions = { isDown: false };
  const api = server.web({
    caller({ headers }) {
      if (sessions.isDown) throw new Error('The session store is down');
      return { id: headers.get('user') ?? '' };
    },
    onError: (error) => errors.push(String(error)),
    limits,
    kinds: {
      boards: server.expose(boards, {
        read: ({ key }) => read.add(key).has(key),
        present: () => true,
        send: () => true,
        events: { draw: v.object({ points: v.array(v.number()) }), lift: null },
        view: ({ context }) => ({ points: context.strokes.flat() }),
      }),
      archives: server.expose(archives, { read: () => true, view: () => ({}) }),
    },
  });
  onTestFinished(async () => {
    vi.unstubAllGlobals();
    api.close();
    await sim.dispose();
  });
  await sim.settle(Promise.all([boards.create('a'), archives.create('a')]));

  const locks = hasLocks ? sharedLocks() : undefined;
  let tabs = 0;

  function openTab(user: string, { roundTripMs = 0, ...given }: TabOptions = {}) {
    const document = Object.assign(new EventTarget(), { hidden: false });
    vi.stubGlobal('document', document);
    vi.stubGlobal('navigator', { onLine: true, locks });
    vi.stubGlobal('location', { href: 'http://localhost/' });
    vi.stubGlobal('addEventListener', document.addEventListener.bind(document));
    const travel = () => new Promise<void>((go) => sim.clock.setTimeout(go, roundTripMs / 2));
    /** The next requests that never arrive, and the next responses that never return. */
    const lost = { requests: 0, responses: 0 };
    const requests: Record<string, unknown>[] = [];
    async function exchange(url: string, init: RequestInit): Promise<Response> {
      requests.push(JSON.parse(String(init.body)));
      if (lost.requests > 0) return new Promise(() => (lost.requests -= 1));
      await travel();
      const response = await api(new Request(url, init));
      if (lost.responses > 0) return new Promise(() => (lost.responses -= 1));
      await travel();
      const { signal } = init;
      const body = response.body?.pipeThrough(new TransformStream(), signal ? { signal } : {});
      return new Response(body, response);
    }
    const client = (given.connect ?? connect)<typeof api>('http://localhost/', {
      clock: sim.clock,
      random: seededRandom(++tabs),
      headers: () => ({ user }),
      fetch: (url, init) =>
        new Promise((resolve, reject) => {
          init.signal?.addEventListener('abort', () => reject(init.signal?.reason));
          exchange(url, init).then(resolve, reject);
        }),
      ...given,
    });
    return {
      client,
      requests,
      lost,
      connection: () => client.connection.getSnapshot(),
      watch(key = 'a') {
        const board = client.entity('boards', key);
        return { ...board, close: board.subscribe(() => {}).unsubscribe };
      },
      setHidden(hidden: boolean) {
        document.hidden = hidden;
        document.dispatchEvent(new Event('visibilitychange'));
      },
    };
  }

  return {
    sim,
    errors,
    read,
    api,
    sessions,
    openTab,
    create: (keys: readonly string[]) =>
      sim.settle(Promise.all(keys.map((key) => boards.create(key)))),
    /** Sends an event from the server itself. */
    tell: (event: Draw, key = 'a') => sim.settle(boards.get(key).ask(event)),
    stored: async () => (await sim.settle(boards.get('a').snapshot()))?.context,
  };
}
