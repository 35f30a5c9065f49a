/** The kinds that wrote `rows.json`. The tables are those of format 2. */
import { assign, setup } from 'xstate';
import { defineKind } from '../../../../src/durable/index.ts';
import { runEntity, step } from '../../../../src/machine.ts';

const pack = step(async (): Promise<string> => {
  throw Object.assign(new Error('the printer is jammed'), { retryable: false });
});

const shipment = setup({
  types: {
    context: {} as { cancels: number },
    events: {} as { type: 'pack' | 'seal' | 'deliver' | 'cancel' },
  },
  actors: { pack },
}).createMachine({
  context: { cancels: 0 },
  initial: 'open',
  states: {
    open: { meta: { defer: ['cancel'] }, on: { pack: 'packing', seal: 'sealed' } },
    packing: { invoke: { id: 'pack', src: 'pack', onDone: 'sealed' } },
    sealed: {
      on: {
        cancel: { actions: assign({ cancels: ({ context }) => context.cancels + 1 }) },
        deliver: 'delivered',
      },
    },
    delivered: { type: 'final' },
  },
  output: ({ context }) => `delivered after ${context.cancels} cancels`,
});

export const shipmentKind = defineKind({
  name: 'shipments',
  machine: shipment,
  history: { keepMs: Number.POSITIVE_INFINITY },
});

const order = setup({
  types: {
    context: {} as { key: string; result?: unknown },
    input: {} as { key: string },
    events: {} as { type: 'cancel' },
  },
  actors: { ship: runEntity('shipments', { cancel: { type: 'cancel' } }) },
}).createMachine({
  context: ({ input }) => input,
  initial: 'shipping',
  states: {
    shipping: {
      invoke: {
        id: 'ship',
        src: 'ship',
        input: ({ context }) => ({ key: context.key }),
        onDone: { target: 'ended', actions: assign({ result: ({ event }) => event.output }) },
      },
      on: { cancel: 'ended' },
    },
    ended: { type: 'final' },
  },
  output: ({ context }) => context.result,
});

export const orderKind = defineKind({ name: 'orders', machine: order });
