// One node of the campaign in limits.mjs, written as a user writes it, with default options.
import pg from 'pg';
import { setup } from 'xstate';
import { defineKind, entities, postgresStore } from '../../dist/durable/index.js';
import { Cluster } from '../../dist/index.js';
import { limit, step } from '../../dist/machine.js';

const provider = limit('provider', { concurrency: 10, rate: { count: 50, perMs: 1_000 } });

const callProvider = step(
  async ({ input: { url }, signal }) => (await fetch(url, { method: 'POST', signal })).text(),
  {
    limit: provider,
    group: ({ input }) => input.tenant,
    priority: ({ input }) => input.priority ?? 0,
  },
);

const machine = setup({ actors: { callProvider } }).createMachine({
  context: ({ input }) => input,
  initial: 'calling',
  states: {
    calling: {
      invoke: { src: 'callProvider', input: ({ context }) => context, onDone: 'called' },
    },
    called: { type: 'final' },
  },
});

const commands = {
  /** The first `fetch` of a process loads its HTTP client, and would arrive much later than others. */
  load: async (url) => (await fetch(url)).text(),
  async start(config, postgres) {
    await Cluster.start({ ...config, store: postgresStore(new pg.Pool(postgres)) });
    await entities(Cluster, defineKind({ name: 'jobs', machine })).started;
    return Cluster.getLocalNodeId();
  },
};

process.on('message', async ({ number, command, args }) => {
  try {
    process.send({ type: 'reply', number, value: await commands[command](...args) });
  } catch (error) {
    process.send({ type: 'reply', number, error: String(error?.stack ?? error) });
  }
});
process.on('disconnect', () => process.exit());
