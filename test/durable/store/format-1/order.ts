/** The machine of the stored entity. Later releases must resume from its record: do not change. */
import { assign, fromPromise, sendTo, setup } from 'xstate';
import type { ReplyTo } from '../../../../src/actors/association/reply-to.ts';
import type { EntityRef } from '../../../../src/actors/refs/entity-ref.ts';
import { invocationKey } from '../../../../src/durable/index.ts';

export const DELIVERY_MS = 5_000;
export const PLACED = new Date('2026-01-02T03:04:05.678Z');

interface Order {
  readonly placed: Date | null;
  readonly friend: EntityRef | null;
  readonly asker: ReplyTo<{ readonly type: 'ready' }> | null;
}

/** `charge` gets the key of the invocation, and resolves when the payment has arrived. */
export const orderMachine = (charge: (key: string | undefined) => Promise<unknown>) =>
  setup({
    types: {
      context: {} as Order,
      events: {} as
        | { readonly type: 'place'; readonly friend: EntityRef }
        | { readonly type: 'wait'; readonly replyTo?: Order['asker'] }
        | { readonly type: 'call' },
    },
    delays: { delivery: DELIVERY_MS },
    actors: { charge: fromPromise(({ self }) => charge(invocationKey(self))) },
    actions: {
      place: assign(({ event }) =>
        event.type === 'place' ? { placed: PLACED, friend: event.friend } : {},
      ),
      keepAsker: assign(({ event }) =>
        event.type === 'wait' ? { asker: event.replyTo ?? null } : {},
      ),
      answer: sendTo(({ context }) => context.asker ?? 'nobody', { type: 'ready' }),
    },
  }).createMachine({
    context: { placed: null, friend: null, asker: null },
    initial: 'empty',
    states: {
      empty: { on: { place: { target: 'placed', actions: 'place' } } },
      placed: {
        type: 'parallel',
        on: { wait: { actions: 'keepAsker' }, call: { actions: 'answer' } },
        states: {
          money: {
            initial: 'asked',
            states: { asked: { invoke: { src: 'charge', onDone: 'paid' } }, paid: {} },
          },
          parcel: {
            initial: 'packed',
            states: { packed: { after: { delivery: 'delivered' } }, delivered: {} },
          },
        },
      },
    },
  });
