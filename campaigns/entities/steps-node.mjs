// One node of the campaign in steps.mjs, written as a user writes it, with default options.
import pg from 'pg';
import { setup } from 'xstate';
import { defineKind, entities, postgresStore } from '../../dist/durable/index.js';
import { Cluster } from '../../dist/index.js';
import { step } from '../../dist/machine.js';

const callProvider = step(async ({ input: { url }, signal }) => {
  const response = await fetch(url, { method: 'POST', signal });
  return response.text();
});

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
  /** Answers once the modules are loaded, which takes longer than the start. */
  load: () => {},
  async start(config, postgres) {
    await Cluster.start({ ...config, store: postgresStore(new pg.Pool(postgres)) });
    await entities(Cluster, defineKind({ name: 'jobs', machine })).started;
    return Cluster.getLocalNodeId();
  },
  stop: () => Cluster.stop(),
};

process.on('message', async ({ number, command, args }) => {
  try {
    process.send({ type: 'reply', number, value: await commands[command](...args) });
  } catch (error) {
    process.send({ type: 'reply', number, error: String(error?.stack ?? error) });
  }
});
// Like a container after its stop, the process ends without waiting for calls that still run.
process.on('disconnect', () => process.exit());
