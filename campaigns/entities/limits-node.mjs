// One node of the campaign in limits.mjs, written as a user writes it, with default options.
import { setup } from 'xstate';
import { defineKind } from '../../dist/durable/index.js';
import { limit, step } from '../../dist/machine.js';
import { runCommands } from '../support/run-commands.mjs';
import { startNode } from './user-node.mjs';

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

runCommands({
  /** The first `fetch` of a process loads its HTTP client, and would arrive much later than others. */
  load: async (url) => (await fetch(url)).text(),
  start: (config, postgres) => startNode(config, postgres, [defineKind({ name: 'jobs', machine })]),
});
