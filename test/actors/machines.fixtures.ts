import { assign, setup } from 'xstate';
import type { ReplyTo } from '../../src/actors/association/reply-to.ts';
import type { MessageOf } from '../../src/actors/refs/messages.ts';
import type { Ref } from '../../src/actors/refs/ref.ts';
import { reply } from '../../src/actors/refs/reply.ts';
import { startPair } from './actor-pair.ts';

export type CounterEvent =
  | { readonly type: 'add'; readonly by: number }
  | { readonly type: 'read'; readonly replyTo?: ReplyTo<number> };

export const counterMachine = setup({
  types: { context: {} as { readonly count: number }, events: {} as CounterEvent },
  actions: {
    add: assign({
      count: ({ context, event }) => context.count + (event.type === 'add' ? event.by : 0),
    }),
    answer: reply(({ context }) => context.count),
  },
}).createMachine({
  context: { count: 0 },
  on: { add: { actions: 'add' }, read: { actions: 'answer' } },
});

export type Counter = Ref<MessageOf<typeof counterMachine>>;

export async function startCounter() {
  const { here, there } = await startPair();
  there.actors.behaviors.register('counter', counterMachine);
  const counter: Counter = await here.actors.spawn<typeof counterMachine>('counter', {
    on: there.id,
  });
  return { here, there, counter };
}
