import { type ReplyTo, reply } from 'chartmesh';
import { assign, setup } from 'xstate';
import { gateways } from './broadcast.ts';

export interface Line {
  readonly user: string;
  readonly text: string;
}

export const room = setup({
  types: {
    input: {} as { key: string },
    context: {} as { name: string; count: number; recent: readonly Line[] },
    events: {} as
      | { type: 'say'; line: Line; replyTo: ReplyTo<number> }
      | { type: 'look'; replyTo: ReplyTo<object> },
  },
  actions: {
    publish: ({ context }, message: object) => gateways.send({ room: context.name, message }),
  },
  delays: { silence: 30_000 },
}).createMachine({
  id: 'room',
  context: ({ input }) => ({ name: input.key, count: 0, recent: [] }),
  initial: 'quiet',
  states: {
    quiet: {},
    chatting: {
      after: {
        silence: { target: 'quiet', actions: { type: 'publish', params: { type: 'quiet' } } },
      },
    },
  },
  on: {
    say: {
      target: '.chatting',
      actions: [
        assign(({ context, event }) => ({
          count: context.count + 1,
          recent: [...context.recent, event.line].slice(-20),
        })),
        {
          type: 'publish',
          params: ({ context, event }) => ({ type: 'line', number: context.count, ...event.line }),
        },
        reply(({ context }) => context.count),
      ],
    },
    look: { actions: reply(({ context }) => context) },
  },
});
