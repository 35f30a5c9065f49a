// The machine of docs/recipes/fan-out.md, whose children are either steps or entities.
import { assign, createMachine, enqueueActions, setup, stopChild } from 'xstate';
import { runEntity } from '../../dist/machine.js';
import { defineKind, step } from '../support/build.mjs';
import { serve } from './node.mjs';

const WINDOW = 20;

const item = createMachine({ initial: 'done', states: { done: { type: 'final' } } });

const job = setup({
  actors: {
    step: step(() => new Promise(setImmediate)),
    entity: runEntity('items', { cancel: null }),
  },
  actions: {
    fill: enqueueActions(({ context: { child, count, started, done }, enqueue }) => {
      const end = Math.min(count, done + WINDOW);
      for (let at = started; at < end; at += 1) {
        enqueue.spawnChild(child, { id: `item-${at}`, input: { input: at } });
      }
      enqueue.assign({ started: end });
    }),
    remove: stopChild(({ event }) => event.actorId),
    countDone: assign({ done: ({ context }) => context.done + 1 }),
  },
  guards: { isOver: ({ context }) => context.done === context.count },
}).createMachine({
  context: ({ input }) => ({ ...input, started: 0, done: 0 }),
  initial: 'running',
  states: {
    running: {
      entry: 'fill',
      on: { 'xstate.done.actor.*': { actions: ['remove', 'countDone', 'fill'] } },
      always: { guard: 'isOver', target: 'finished' },
    },
    finished: { type: 'final' },
  },
  output: ({ context }) => context.done,
});

const kinds = [
  defineKind({ name: 'jobs', machine: job }),
  defineKind({ name: 'items', machine: item }),
];
let jobCount = 0;

serve(kinds, async (jobs, count, child) => {
  jobCount += 1;
  const done = await (await jobs.create(`j-${jobCount}`, { count, child })).result();
  if (done !== count) throw new Error(`${done} of ${count} items are done`);
});
