import { createMachine } from 'xstate';

export const machine = createMachine({
  initial: 'busy',
  states: {
    busy: { meta: { defer: ['paid', '<b>'] }, on: { ping: {} } },
    free: { on: { paid: {}, '<b>': {} } },
  },
});
