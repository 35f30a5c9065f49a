import { setup } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { step } from '../../../src/machine.ts';
import { type ExploreOptions, explore, type Play } from '../../../src/testing/index.ts';

export const call = step(async () => {}, { retries: 0 });

export const orders = defineKind({
  name: 'orders',
  machine: setup({ actors: { reserve: call, charge: call } }).createMachine({
    initial: 'reserving',
    states: {
      reserving: { invoke: { src: 'reserve', onDone: 'open' } },
      open: { on: { pay: 'charging', cancel: 'cancelled' } },
      charging: { invoke: { src: 'charge', onDone: 'paid', onError: 'cancelled' } },
      paid: {},
      cancelled: {},
    },
  }),
});
export type World = { isCharged: boolean };
const PAY = { type: 'pay' };
export const pays = ({ of }: Play<World>, how: 'ask' | 'post' | 'send' = 'ask') => {
  return () => of(orders).get('o')[how](PAY);
};

export function order(customer: (play: Play<World>) => void, options?: ExploreOptions) {
  return explore(
    {
      kinds: [orders],
      world: (): World => ({ isCharged: false }),
      steps: {
        reserve: () => {},
        charge: (_, { world }) => {
          world.isCharged = true;
        },
      },
      start: async (play) => {
        await play.of(orders).create('o');
        customer(play);
      },
      always: {
        'never charged and cancelled': ({ world, state }) =>
          !world.isCharged || state(orders, 'o')?.value !== 'cancelled',
      },
    },
    options,
  );
}
