/** An order, from the hold of its seats to the payment, and perhaps to a refund. */
import { askEntity, entity, now, step } from 'chartmesh/machine';
import { assign, emit, sendTo, setup } from 'xstate';
import { services } from './services.ts';

const MINUTE_MS = 60_000;

export interface OrderInput {
  id: string;
  customer: string;
  show: string;
  seats: number;
}

export interface OrderContext extends OrderInput {
  placedAt: number;
  cents: number;
}

/** The customer sends the first three, and the provider the last. */
export type OrderEvent =
  | { type: 'pay' }
  | { type: 'cancel' }
  | { type: 'refund' }
  | { type: 'settled'; ok: boolean };

/** What the feed of invoices needs to know. It does not depend on the names of states. */
export type OrderFact = { type: 'sold'; customer: string; cents: number } | { type: 'refunded' };

/** All attempts of a step have one key, also after a crash, so the provider acts once. */
export const calling = <TInput extends object>(path: string) =>
  step<void, TInput>(({ input, key, signal }) => services.call(path, key, input, signal), {
    timeoutMs: 10_000,
    concurrency: 20,
  });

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
    charge: calling<{ order: string; cents: number }>('/charge'),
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
    payWithin: ({ context, self }) => Math.max(0, context.placedAt + 15 * MINUTE_MS - now(self)),
    settleWithin: 10 * MINUTE_MS,
  },
}).createMachine({
  id: 'order',
  context: ({ input, self }) => ({ ...input, placedAt: now(self), cents: 0 }),
  initial: 'holding',
  states: {
    holding: {
      invoke: {
        src: 'hold',
        input: ({ context: { id, show, seats } }) => ({ key: show, payload: { order: id, seats } }),
        onDone: {
          target: 'awaitingPayment',
          actions: assign({ cents: ({ event }) => event.output.cents }),
        },
        onError: 'unavailable',
      },
      // Messages to one entity keep their order, so the `release` comes after a late `hold`.
      after: { holdWithin: 'cancelled' },
    },
    awaitingPayment: {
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
      after: { payWithin: 'cancelled' },
    },
    // Only `settled` says how the charge has ended, and it may come before the call returns.
    charging: {
      invoke: {
        src: 'charge',
        input: ({ context: { id, cents } }) => ({ order: id, cents }),
        // The provider may have taken the money all the same.
        onError: 'refunding',
      },
      on: {
        settled: [
          { guard: ({ event }) => event.ok, target: 'confirming' },
          { target: 'awaitingPayment' },
        ],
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
    refunded: { type: 'final', entry: emit({ type: 'refunded' }) },
    cancelled: { type: 'final', entry: 'release' },
    unavailable: { type: 'final' },
  },
});
