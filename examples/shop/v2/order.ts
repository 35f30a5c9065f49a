/**
 * The second version of an order. It has a currency, and is closed 30 days after its payment. A
 * state, a delay and an actor have new names. `kinds.ts` tells how stored orders follow.
 */
import { askEntity, entity, now } from 'chartmesh/machine';
import { assign, emit, sendTo, setup } from 'xstate';
import { calling, type OrderEvent, type OrderFact, type OrderInput } from '../order.ts';

const MINUTE_MS = 60_000;

export interface OrderContext extends OrderInput {
  placedAt: number;
  cents: number;
  currency: string;
}

export const order = setup({
  types: {
    input: {} as OrderInput,
    context: {} as OrderContext,
    events: {} as OrderEvent,
    emitted: {} as OrderFact,
  },
  actors: {
    hold: askEntity('shows', 'hold'),
    confirm: askEntity('shows', 'confirm'),
    chargeCard: calling<{ order: string; cents: number; currency: string }>('/charge'),
    refund: calling<{ order: string }>('/refund'),
    remind: calling<{ order: string; customer: string }>('/remind'),
  },
  actions: {
    release: sendTo(
      ({ context }) => entity('shows', context.show),
      ({ context }) => ({ type: 'release', order: context.id }),
    ),
  },
  delays: {
    holdWithin: MINUTE_MS,
    remindAfter: 10 * MINUTE_MS,
    // A declined card must not restart this time, or the order would outlive the hold of its seats.
    patience: ({ context, self }) => Math.max(0, context.placedAt + 15 * MINUTE_MS - now(self)),
    settleWithin: 10 * MINUTE_MS,
    refundWithin: 30 * 24 * 60 * MINUTE_MS,
  },
}).createMachine({
  id: 'order',
  context: ({ input, self }) => ({ ...input, placedAt: now(self), cents: 0, currency: 'EUR' }),
  initial: 'holding',
  states: {
    holding: {
      invoke: {
        src: 'hold',
        input: ({ context: { id, show, seats } }) => ({ key: show, payload: { order: id, seats } }),
        onDone: {
          target: 'unpaid',
          actions: assign({ cents: ({ event }) => event.output.cents }),
        },
        onError: 'unavailable',
      },
      // Messages to one entity keep their order, so the `release` comes after a late `hold`.
      after: { holdWithin: 'cancelled' },
    },
    unpaid: {
      initial: 'fresh',
      states: {
        fresh: { after: { remindAfter: 'reminding' } },
        reminding: {
          invoke: {
            src: 'remind',
            input: ({ context: { id, customer } }) => ({ order: id, customer }),
            onDone: 'reminded',
            onError: 'reminded',
          },
        },
        reminded: {},
      },
      on: { pay: 'charging', cancel: 'cancelled' },
      after: { patience: 'cancelled' },
    },
    // Only `settled` says how the charge has ended, and it may come before the call returns.
    charging: {
      invoke: {
        src: 'chargeCard',
        input: ({ context: { id, cents, currency } }) => ({ order: id, cents, currency }),
        // The provider may have taken the money all the same.
        onError: 'refunding',
      },
      on: {
        settled: [{ guard: ({ event }) => event.ok, target: 'confirming' }, { target: 'unpaid' }],
      },
      after: { settleWithin: 'refunding' },
    },
    confirming: {
      invoke: {
        src: 'confirm',
        input: ({ context: { id, show } }) => ({ key: show, payload: { order: id } }),
        onDone: 'paid',
        // The hold has run out, and the seats may belong to somebody else.
        onError: 'refunding',
      },
    },
    paid: {
      entry: emit(({ context: { customer, cents } }) => ({ type: 'sold', customer, cents })),
      on: { refund: 'refunding' },
      after: { refundWithin: 'closed' },
    },
    // A refund must not be given up. After its last attempt the order halts, and waits for staff.
    refunding: {
      entry: 'release',
      invoke: {
        src: 'refund',
        input: ({ context }) => ({ order: context.id }),
        onDone: 'refunded',
      },
    },
    closed: { type: 'final' },
    refunded: { type: 'final', entry: emit({ type: 'refunded' }) },
    cancelled: { type: 'final', entry: 'release' },
    unavailable: { type: 'final' },
  },
});
