// Runs one node of the build whose folder and name are the arguments. The parent process sends
// functions as text; each is called with a `Scene` (see member.ts) and its result is sent back.
import { appendFileSync, existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { createKinds } from './kinds.mjs';
import { createShop } from './shop.mjs';

const [, , build, buildName] = process.argv;
const load = (entry) => import(join(build, 'dist', entry, 'index.js'));
const [chartmesh, durable, sharding, { createTestCluster }] = await Promise.all(
  ['', 'durable', 'sharding', 'testing'].map(load),
);
const { rooms } = existsSync(join(build, 'dist', 'rooms/index.js')) ? await load('rooms') : {};
// The releases before 0.1.0-c have no `chartmesh/machine`.
const machineEntry = join(build, 'dist', 'machine.js');
const machine = existsSync(machineEntry) ? await import(machineEntry) : undefined;
// The build uses these copies of both packages.
const require = createRequire(join(build, 'package.json'));
const { filter, firstValueFrom, ReplaySubject, timeout } = require('rxjs');
const xstate = require('xstate');
const { assign, setup } = xstate;

const cluster = createTestCluster();
const events$ = new ReplaySubject();
cluster.events$.subscribe(events$);

const { behaviors } = cluster.actors;
behaviors.register('echo', (message) => message);
behaviors.register('faulty', (text) => {
  throw Object.assign(new RangeError(text), { code: 'E_FAULTY' });
});
behaviors.register('list', {
  init: (first) => [first],
  handleCall: (_, list) => [list, list],
  handleCast: (message, list) => [...list, message],
});
const counter = setup({
  actions: {
    add: assign(({ context, event }) => ({ count: context.count + event.by })),
    tell: chartmesh.reply(({ context }) => context.count),
    fail: ({ event }) => {
      throw new RangeError(event.message);
    },
  },
}).createMachine({
  context: ({ input }) => ({ count: input.from }),
  initial: 'counting',
  states: {
    counting: {
      on: { add: { actions: ['add', 'tell'] }, fail: { actions: 'fail' }, finish: 'finished' },
    },
    finished: { type: 'final' },
  },
  output: ({ context }) => context.count,
});
behaviors.register('counter', counter);
behaviors.register('phoenix', counter, { restart: { when: 'onError', minDelayMs: 1 } });
const visits = { begun: 0, ended: 0 };
behaviors.register('visits', () => visits);
behaviors.register('visitor', {
  init: () => {
    visits.begun += 1;
  },
  handleCall: (_, state) => [state, state],
  handleCast: (_, state) => state,
  terminate: () => {
    visits.ended += 1;
  },
});

const openStore = async (store) =>
  typeof store === 'string'
    ? durable.sqliteStore(store)
    : durable.postgresStore(new (await import('pg')).Pool(store));
const parts = { build: buildName, cluster, chartmesh, durable, machine, xstate, openStore };

async function startTracing() {
  const { context, trace } = await import('@opentelemetry/api');
  const { AsyncLocalStorageContextManager } = await import('@opentelemetry/context-async-hooks');
  const { TracerProvider } = await import('@opentelemetry/sdk-trace');
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  trace.setGlobalTracerProvider(new TracerProvider());
  (await load('telemetry')).telemetry(cluster);
}

const scene = {
  build: buildName,
  chartmesh,
  machine,
  xstate,
  cluster,
  actors: cluster.actors,
  sharding,
  rooms,
  durable,
  counter,
  events$,
  serving: [],
  kinds: createKinds(parts),
  shop: createShop(parts),
  load,
  openStore,
  appendFileSync,
  startTracing,
  until: (values$, accept) =>
    firstValueFrom(values$.pipe(filter(accept), timeout({ first: 30_000 }))),
};

process.on('message', async ({ number, task, args }) => {
  const answer = { number };
  try {
    const run = new Function(`return ${task}`)();
    answer.value = await run(scene, ...args);
  } catch (error) {
    // A structured clone of an Error has no `code` and no `reason`.
    answer.error = { ...error, message: error.message, stack: error.stack };
  }
  process.send(answer);
});
process.on('disconnect', () => process.exit());
process.send({ number: 0 });
