/** The kind that wrote `rows.json`. The tables are those of format 2. */
import { assign, setup } from 'xstate';
import { defineKind } from '../../../../src/durable/index.ts';
import { step } from '../../../../src/machine.ts';

/** In the sample, `parse` has thrown on the charge, and the label has arrived after the halt. */
export function orderKind(
  call: (name: string) => Promise<unknown>,
  parse = (output: unknown) => output,
) {
  const machine = setup({
    types: { context: {} as { payment?: unknown; parcel?: unknown } },
    actors: {
      charge: step(() => call('charge'), { atMostOnce: true }),
      label: step(() => call('label')),
    },
  }).createMachine({
    context: {},
    invoke: [
      {
        id: 'payment',
        src: 'charge',
        onDone: { actions: assign({ payment: ({ event }) => parse(event.output) }) },
      },
      {
        id: 'parcel',
        src: 'label',
        onDone: { actions: assign({ parcel: ({ event }) => event.output }) },
      },
    ],
  });
  return defineKind({ name: 'orders', machine });
}
