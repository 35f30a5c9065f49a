/** A kind whose transitions the tests of feeds consume. */
import { assign, emit, setup } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';

const till = setup({
  types: {
    context: {} as { total: number },
    events: {} as { type: 'sell'; n: number; password?: string },
    emitted: {} as { type: 'sold'; n: number },
  },
}).createMachine({
  context: { total: 0 },
  initial: 'open',
  states: { open: {} },
  on: {
    sell: {
      actions: [
        assign({ total: ({ context, event }) => context.total + event.n }),
        emit(({ event }) => ({ type: 'sold', n: event.n })),
      ],
    },
  },
});

export function tillKind(feeds: readonly string[] = ['sales']) {
  return defineKind({ name: 'tills', machine: till, input: () => undefined, feeds });
}

export type TillKind = ReturnType<typeof tillKind>;

export const sell = (n: number) => ({ type: 'sell', n }) as const;
