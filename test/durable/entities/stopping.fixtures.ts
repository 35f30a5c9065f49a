import { assign, setup } from 'xstate';

export const ticker = setup({ delays: { second: 1_000 } }).createMachine({
  context: { ticks: 0 },
  initial: 'on',
  states: {
    on: {
      after: {
        second: {
          ...{ target: 'on', reenter: true },
          actions: assign({ ticks: ({ context }) => context.ticks + 1 }),
        },
      },
    },
  },
});
