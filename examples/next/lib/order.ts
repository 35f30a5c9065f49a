import { defineKind } from 'chartmesh/durable';
import { isDefiniteFailure, step } from 'chartmesh/machine';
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
      invoke: {
        src: 'charge',
        input: ({ context }) => context,
        onDone: 'paid',
        // After any other error the money may be gone, so the order halts until someone retries it.
        onError: { guard: isDefiniteFailure, target: 'open' },
      },
    },
    paid: { type: 'final' },
  },
  output: ({ context }) => context,
});

export const orderKind = defineKind({ name: 'orders', machine });
