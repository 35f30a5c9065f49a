import { assign, sendTo, setup } from 'xstate';
import { reply } from '../../../src/actors/refs/reply.ts';

export const machine = setup({
  types: {} as {
    context: { readonly count: number; readonly extra: unknown };
    events: {
      readonly type: 'add' | 'spoil' | 'unknown' | 'keep' | 'answer';
      readonly replyTo?: unknown;
    };
  },
  actions: {
    answer: sendTo(({ context }) => context.extra as never, { type: 'answered' } as never),
  },
}).createMachine({
  context: { count: 0, extra: null },
  on: {
    add: {
      actions: [
        assign({ count: ({ context }) => context.count + 1 }),
        reply(({ context }) => context.count),
      ],
    },
    spoil: { actions: assign({ extra: () => () => {} }) },
    keep: { actions: assign({ extra: ({ event }) => event.replyTo }) },
    answer: { actions: 'answer' },
  },
  initial: 'young',
  states: { young: { after: { 20000: 'no\0text' } }, 'no\0text': {} },
});
