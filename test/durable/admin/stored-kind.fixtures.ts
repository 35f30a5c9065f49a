import { assign, fromPromise, setup } from 'xstate';

export const DAY_MS = 86_400_000;

export const machine = setup({
  types: { context: {} as { readonly password: string; readonly cents: number } },
  actors: { charge: fromPromise(() => new Promise<never>(() => {})) },
  delays: { patience: DAY_MS },
  actions: {
    add: assign({ cents: ({ context }) => context.cents + 1 }),
    print: () => {
      throw new Error('out of paper');
    },
  },
}).createMachine({
  ...{ id: 'order', initial: 'open', context: { password: 'x', cents: 0 } },
  states: {
    open: { on: { add: { actions: 'add' }, pay: 'paying', print: { actions: 'print' } } },
    paying: {
      initial: 'asked',
      on: { cancel: 'open' },
      after: { patience: 'open' },
      states: { asked: { on: { charge: 'charging' } }, charging: { invoke: { src: 'charge' } } },
    },
  },
});
