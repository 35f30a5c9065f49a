import { assign, createMachine } from 'xstate';
import { gateways } from './broadcast.ts';

export const scheduler = createMachine({
  id: 'scheduler',
  context: { round: 0 },
  initial: 'waiting',
  states: {
    waiting: {
      after: {
        5000: {
          target: 'waiting',
          reenter: true,
          actions: [
            assign({ round: ({ context }) => context.round + 1 }),
            ({ context }) => gateways.send({ message: { type: 'round', round: context.round } }),
          ],
        },
      },
    },
  },
});
