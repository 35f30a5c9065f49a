/** Tables of a club on simulated nodes, each with a handler. Of two nodes, n2 owns the room `t`. */
import * as v from 'valibot';
import { onTestFinished } from 'vitest';
import { assign, setup } from 'xstate';
import { connect } from '../../src/client/index.ts';
import { defineKind } from '../../src/durable/index.ts';
import { type PresenceEvent, type ReplyTo, reply, trackPresence } from '../../src/machine.ts';
import { createSimulation, type SimulationOptions, seededRandom } from '../../src/testing/index.ts';
import { expose, web } from '../../src/web/index.ts';
import { type Engine, type Path, serve } from './engines.ts';
import { through } from './node-bridge.ts';
import { callerOf, framesOf, requestOf, statesIn } from './web-nodes.ts';

type TableEvent =
  | PresenceEvent
  | { type: 'play'; size?: number | undefined; replyTo?: ReplyTo<string> }
  | { type: 'wait'; replyTo?: ReplyTo<string> }
  | { type: 'ban'; id: string }
  | { type: 'fill'; size: number }
  | { type: 'release' }
  | { type: 'end' };

interface Table {
  online: string[];
  door: string[];
  plays: number;
  banned: string;
  filler?: string;
  waiting?: ReplyTo<string> | undefined;
}

export const table = setup({
  types: { context: {} as Table, events: {} as TableEvent },
  actions: { track: trackPresence(), count: assign({ plays: ({ context }) => context.plays + 1 }) },
}).createMachine({
  context: { online: [], door: [], plays: 0, banned: 'eve' },
  initial: 'open',
  states: { open: { on: { end: 'over' } }, over: { type: 'final' } },
  on: {
    presence: { actions: 'track' },
    'viewer.joined': {
      actions: assign(({ context, event }) => {
        if (event.by === 'seatless') throw new Error('no seat');
        return { door: [...context.door, `${event.by} in`] };
      }),
    },
    'viewer.left': {
      actions: assign({ door: ({ context, event }) => [...context.door, `${event.by} out`] }),
    },
    play: {
      actions: ['count', reply(({ context, event }) => `${context.plays}`.padEnd(event.size ?? 0))],
    },
    wait: { actions: ['count', assign({ waiting: ({ event }) => event.replyTo })] },
    release: { actions: ({ context }) => context.waiting?.send('released') },
    ban: { actions: assign({ banned: ({ event }) => event.id }) },
    fill: { actions: assign({ filler: ({ event }) => 'x'.repeat(event.size) }) },
  },
});

interface Options {
  readonly nodes?: number;
  readonly path?: Path;
  readonly kind?: (node: string) => object;
  readonly rules?: object;
  /** How long each call of `caller` takes. */
  readonly lookUpMs?: number;
  readonly config?: SimulationOptions['config'];
}

export async function openClub(
  engine: Engine,
  { nodes = 1, path = 'fetch', kind, rules, lookUpMs, config = {} }: Options = {},
) {
  const names = Array.from({ length: nodes }, (_, at) => `n${at + 1}`);
  const sim = createSimulation({
    seed: 1,
    config,
    nodes: names.map((name) => ({ name, seeds: names })),
  });
  const errors: string[] = [];
  const warnings: string[] = [];
  const running = new Map<string, ReturnType<typeof launch>>();
  const settle = <T>(promise: Promise<T>) => sim.settle(promise, { withinMs: 120_000 });
  onTestFinished(async () => {
    for (const { api } of running.values()) api.close();
    await sim.dispose();
  });

  function launch(name: string) {
    const { cluster } = sim.node(name);
    cluster.events$.subscribe((event) => 'code' in event && warnings.push(String(event.code)));
    const tables = serve(
      engine,
      cluster,
      defineKind({ name: 'tables', machine: table, ...kind?.(name) }),
    );
    const exposed = expose(tables, {
      read: ({ caller, context }) => caller.id !== context.banned,
      present: ({ caller }) => caller.id !== 'spectator',
      send: () => true,
      view: ({ context }) => context.plays,
      events: { play: v.object({ size: v.optional(v.number()) }), wait: null, end: null },
      answers: { play: ({ answer }) => answer.trim(), wait: ({ answer }) => answer },
      ...rules,
    });
    const onError = (error: unknown) => errors.push(String(error));
    const slowly = (request: Request) =>
      new Promise<void>((wake) => sim.clock.setTimeout(wake, lookUpMs ?? 0)).then(() =>
        callerOf(request),
      );
    const caller = lookUpMs ? slowly : callerOf;
    const api = through(path, web({ caller, onError, kinds: { tables: exposed } }));
    return { tables, api, life: new AbortController() };
  }
  /** The named process, or else the oldest. */
  function on(name = '') {
    const [found] = running.has(name) ? [running.get(name)] : running.values();
    if (!found) throw new Error('no process is running');
    return found;
  }
  async function start(name: string) {
    sim.start(name);
    await sim.advance(1_000);
    running.set(name, launch(name));
    await sim.advance(3_000);
  }
  function kill(name: string) {
    sim.kill(name);
    on(name).life.abort();
    running.delete(name);
  }
  async function stop(name: string) {
    await settle(sim.node(name).cluster.stop());
    kill(name);
  }
  async function deploy() {
    for (const name of names) await stop(name).then(() => start(name));
  }

  let pages = 0;
  /** A page with a client, which reconnects. Returns the function that closes it. */
  function page(user: string, node?: string) {
    const fetch = async (url: string, init: RequestInit) => {
      const { api, life } = on(node);
      const response = await api(new Request(url, init));
      return new Response(response.body?.pipeThrough(new TransformStream(), life), response);
    };
    const options = {
      fetch,
      clock: sim.clock,
      random: seededRandom(++pages),
      headers: () => ({ user }),
    };
    const subscription = connect<ReturnType<typeof launch>['api']>('http://club.test', options)
      .entity('tables', 't')
      .subscribe(() => {});
    return () => subscription.unsubscribe();
  }
  /** Sends one watch request, and returns the response with its body unread. */
  const stream = (user: string, { keys = ['t'], node = '', poll = false } = {}) => {
    const entities = keys.map((key) => ({ kind: 'tables', key }));
    return on(node).api(requestOf('watch', { entities, poll }, { user }));
  };
  /** Returns a function that lists the plays or the status of each state so far. */
  async function watch(...given: Parameters<typeof stream>) {
    const frames = framesOf(await stream(...given));
    await sim.advance(1_000);
    return () =>
      statesIn(frames).map((state) => ('context' in state ? state.context : state.status));
  }
  /** Resolves to the answer, or to the reason and `delivered` of the failure. */
  async function post(user: string, event: object, once: string, node?: string) {
    const response = await on(node).api(
      requestOf('ask', { kind: 'tables', key: 't', event, once }, { user }),
    );
    const { error, answer = 'ok' } = JSON.parse(await response.text());
    return error ? `${error.reason}, ${error.delivered}` : answer;
  }
  const context = async (key = 't') => (await settle(on().tables.get(key).snapshot()))?.context;

  for (const name of names) await start(name);
  await settle(on().tables.create('t'));
  warnings.length = 0;
  return {
    ...{
      sim,
      errors,
      warnings,
      settle,
      on,
      start,
      kill,
      stop,
      deploy,
      page,
      stream,
      watch,
      post,
      context,
    },
    ask: (...given: Parameters<typeof post>) => settle(post(...given)),
    tell: (event: TableEvent) =>
      settle(
        on()
          .tables.get('t')
          .ask(event as never),
      ),
    /** Advances the time, and returns the table's log of arrivals and departures. */
    doorAfter: (ms: number) => sim.advance(ms).then(async () => (await context())?.door.join(', ')),
  };
}
