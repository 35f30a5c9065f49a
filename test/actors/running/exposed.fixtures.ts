import { assign, setup } from 'xstate';
import type { ReplyTo } from '../../../src/actors/association/reply-to.ts';
import { reply } from '../../../src/actors/refs/reply.ts';

type TallyEvent =
  | { readonly type: 'add'; readonly by: number }
  | { readonly type: 'read'; readonly replyTo?: ReplyTo<number> }
  | { readonly type: 'close' };

export const tally = setup({
  types: { context: {} as { readonly sum: number }, events: {} as TallyEvent },
  actions: {
    add: assign({
      sum: ({ context, event }) => context.sum + (event.type === 'add' ? event.by : 0),
    }),
    answer: reply(({ context }) => context.sum),
  },
}).createMachine({
  context: { sum: 0 },
  initial: 'open',
  states: {
    open: { on: { add: { actions: 'add' }, read: { actions: 'answer' }, close: 'closed' } },
    closed: { type: 'final' },
  },
});
