// One node of the campaign in steps.mjs, written as a user writes it, with default options.
import { setup } from 'xstate';
import { defineKind } from '../../dist/durable/index.js';
import { step } from '../../dist/machine.js';
import { runCommands } from '../../harness/run-commands.mjs';
import { startNode } from './user-node.mjs';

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

runCommands({
  start: (config, postgres) => startNode(config, postgres, [defineKind({ name: 'jobs', machine })]),
});
