import { Cluster } from 'chartmesh';
import { assign, setup } from 'xstate';

export const rounds = Cluster.topic<number>('rounds');

export const scheduler = setup({
  types: { context: {} as { round: number } },
  delays: { round: 5_000 },
}).createMachine({
  id: 'scheduler',
  context: { round: 0 },
  initial: 'waiting',
  states: {
    waiting: {
      after: {
        round: {
          target: 'waiting',
          reenter: true,
          actions: [
            assign({ round: ({ context }) => context.round + 1 }),
            ({ context }) => rounds.publish(context.round),
          ],
        },
      },
    },
  },
});
