import { defineKind } from 'chartmesh/durable';
import { step } from 'chartmesh/machine';
import { assign, setup } from 'xstate';
import { charge } from './bank';

const ITEM_CENTS = 500;

const machine = setup({
  types: {
    context: {} as { cents: number },
    events: {} as { type: 'add' } | { type: 'pay' },
    output: {} as { cents: number },
  },
  actors: {
    charge: step<void, { cents: number }>(({ input, key }) => charge(input.cents, key)),
  },
  actions: {
    addItem: assign({ cents: ({ context }) => context.cents + ITEM_CENTS }),
  },
}).createMachine({
  context: { cents: ITEM_CENTS },
  initial: 'open',
  states: {
    open: { on: { add: { actions: 'addItem' }, pay: 'charging' } },
    charging: {
      // No `onError`: after a timeout the bank may have charged, and a second `pay` would have a new
      // idempotency key. The order halts instead, and `retry` repeats the charge with the same key.
      invoke: { src: 'charge', input: ({ context }) => context, onDone: 'paid' },
    },
    paid: { type: 'final' },
  },
  output: ({ context }) => context,
});

export const orderKind = defineKind({ name: 'orders', machine });
