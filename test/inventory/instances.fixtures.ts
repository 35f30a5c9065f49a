import { createMachine } from 'xstate';
import type { InstanceFilter } from '../../src/inventory/instances.ts';

export const NODE = 'one@10.0.0.1:4369';
export const ALL: InstanceFilter = {
  ...{ state: null, olderThanMs: 0, text: null, isHalted: false, after: null, limit: 2 },
};

export const light = createMachine({
  ...{ id: 'light', initial: 'off' },
  states: {
    off: { on: { flip: 'on' } },
    on: { initial: 'dim', states: { dim: { on: { up: 'full' } }, full: {} }, on: { flip: 'off' } },
  },
});
