import { createMachine, sendTo } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { entity } from '../../../src/machine.ts';

const parcel = createMachine({
  initial: 'empty',
  states: {
    empty: {
      on: {
        pack: { target: 'packed', actions: sendTo(entity('orders', 'o'), { type: 'packed' }) },
      },
    },
    packed: {},
  },
});
export const options = {
  name: 'parcels',
  machine: parcel,
  history: { keepMs: 60_000 },
  feeds: ['audit'],
  index: { depot: () => 'north' },
} as const;
export const parcelKind = defineKind(options);
