// One node of the campaign in at-most-once.mjs, written as a user writes it.
import { assign, setup } from 'xstate';
import { defineKind } from '../../dist/durable/index.js';
import { step } from '../../dist/machine.js';
import { runCommands } from '../../harness/run-commands.mjs';
import { startNode } from './user-node.mjs';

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
  return defineKind({ name: 'posts', machine });
}

runCommands({
  start: (config, { postgres, stepOptions }) =>
    startNode(config, postgres, [kindWith(stepOptions)]),
});
