// One node of the campaign in at-most-once.mjs, written as a user writes it.
import pg from 'pg';
import { assign, setup } from 'xstate';
import { defineKind, entities, postgresStore } from '../../dist/durable/index.js';
import { Cluster } from '../../dist/index.js';
import { step } from '../../dist/machine.js';

async function post({ input: { url }, signal }) {
  const { ok, status } = await fetch(url, { method: 'POST', signal });
  if (!ok) throw Object.assign(new Error(`status ${status}`), { retryable: true });
}

function kindWith(stepOptions) {
  const machine = setup({
    actors: { publish: step(post, stepOptions) },
    actions: { noteReason: assign({ reason: ({ event }) => event.error.reason ?? 'error' }) },
  }).createMachine({
    context: ({ input }) => input,
    initial: 'publishing',
    states: {
      publishing: {
        invoke: {
          id: 'publish',
          src: 'publish',
          input: ({ context }) => context,
          onDone: 'done',
          onError: { target: 'unknown', actions: 'noteReason' },
        },
      },
      done: { type: 'final' },
      unknown: { type: 'final' },
    },
  });
  return defineKind({ name: 'posts', machine, requireNames: true });
}

const commands = {
  /** Answers once the modules are loaded, which takes longer than the start. */
  load: () => {},
  async start(config, { postgres, stepOptions }) {
    await Cluster.start({ ...config, store: postgresStore(new pg.Pool(postgres)) });
    await entities(Cluster, kindWith(stepOptions)).started;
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
