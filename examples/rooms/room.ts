import { type ReplyTo, reply } from 'chartmesh/machine';
import { assign, setup } from 'xstate';

interface Line {
  readonly user: string;
  readonly text: string;
}

export const machine = setup({
  types: {
    input: {} as { name: string },
    context: {} as { name: string; count: number; recent: readonly Line[] },
    events: {} as { type: 'say'; line: Line; replyTo?: ReplyTo<number> },
  },
  delays: { silence: 30_000 },
}).createMachine({
  id: 'chat',
  context: ({ input }) => ({ name: input.name, count: 0, recent: [] }),
  initial: 'quiet',
  states: { quiet: {}, chatting: { after: { silence: 'quiet' } } },
  on: {
    say: {
      target: '.chatting',
      actions: [
        assign(({ context, event }) => ({
          count: context.count + 1,
          recent: [...context.recent, event.line].slice(-20),
        })),
        reply(({ context }) => context.count),
      ],
    },
  },
});
