// Orders as entities, with a history and an index. All other options have their defaults.
import pg from 'pg';
import { assign, setup } from 'xstate';
import {
  defineKind,
  entities,
  LocalCluster,
  postgresStore,
  step,
  systemPorts,
} from '../support/build.mjs';
import { STEPS, serveOrders, work } from './orders.mjs';

const stage = (id, index) => ({
  invoke: {
    id,
    src: 'work',
    input: ({ context }) => context.done,
    onDone: {
      target: STEPS[index + 1] ?? 'finished',
      actions: assign({ done: ({ event }) => event.output }),
    },
  },
});

const machine = setup({ actors: { work: step(({ input }) => work(input)) } }).createMachine({
  context: ({ input }) => ({ ...input, done: 0 }),
  initial: STEPS[0],
  states: {
    ...Object.fromEntries(STEPS.map((id, index) => [id, stage(id, index)])),
    finished: { type: 'final' },
  },
  output: ({ context }) => context.done,
});

const kind = defineKind({
  name: 'orders',
  machine,
  history: { keepMs: 86_400_000 },
  index: { customer: ({ context }) => context.customer },
});

serveOrders(async (config, { postgres }) => {
  const cluster = new LocalCluster({ ...systemPorts(), allowPortZero: true });
  await cluster.start({ ...config, store: postgresStore(new pg.Pool(postgres)) });
  const orders = entities(cluster, kind);
  await orders.started;
  return async (key, input) => (await orders.create(key, input)).result();
});
