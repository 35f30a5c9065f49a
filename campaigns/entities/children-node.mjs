// One node of the campaign in children.mjs, written as a user writes it, with default options.
import { randomUUID } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { assign, setup } from 'xstate';
import { defineKind } from '../../dist/durable/index.js';
import { now, runEntity, step } from '../../dist/machine.js';
import { runCommands } from '../../harness/run-commands.mjs';
import { startNode } from './user-node.mjs';

const PACKING_MS = 100;
/**
 * A shipment stays active for this time after its `cancel`, so that it would count a duplicate
 * `cancel`.
 */
const RETURN_MS = 1_000;

const shipment = setup({
  // Each attempt produces a different label, so the campaign can check that an order has received
  // the label that was stored.
  actors: { pack: step(() => setTimeout(PACKING_MS, randomUUID())) },
  delays: { transit: ({ context }) => context.transitMs },
  actions: { count: assign({ cancels: ({ context }) => context.cancels + 1 }) },
}).createMachine({
  context: ({ input }) => ({ ...input, label: null, dueAt: null, cancels: 0 }),
  initial: 'packing',
  states: {
    packing: {
      meta: { defer: ['cancel'] },
      invoke: {
        src: 'pack',
        onDone: { target: 'inTransit', actions: assign({ label: ({ event }) => event.output }) },
      },
    },
    inTransit: {
      entry: assign({ dueAt: ({ context }) => now() + context.transitMs }),
      after: { transit: 'ended' },
      on: { cancel: { target: 'returning', actions: 'count' } },
    },
    returning: { after: { [RETURN_MS]: 'ended' }, on: { cancel: { actions: 'count' } } },
    ended: { type: 'final' },
  },
  output: ({ context }) => context.label,
});

const order = setup({
  actors: { ship: runEntity('shipments', { cancel: { type: 'cancel' } }) },
}).createMachine({
  context: ({ input }) => ({ ...input, outputs: [], isCancelled: false }),
  initial: 'shipping',
  states: {
    shipping: {
      invoke: [0, 1].map((index) => ({
        src: 'ship',
        input: ({ context }) => context.shipments[index],
        onDone: {
          actions: assign({ outputs: ({ context, event }) => [...context.outputs, event.output] }),
        },
      })),
      always: { guard: ({ context }) => context.outputs.length === 2, target: 'ended' },
      on: { cancel: { target: 'ended', actions: assign({ isCancelled: true }) } },
    },
    ended: { type: 'final' },
  },
});

runCommands({
  start: (config, postgres) =>
    startNode(config, postgres, [
      defineKind({ name: 'shipments', machine: shipment }),
      defineKind({ name: 'orders', machine: order }),
    ]),
});
