/**
 * The second version of an order. It has a currency, and is closed 30 days after its payment. A
 * state, a delay and an actor have new names. `kinds.ts` tells how stored orders follow.
 */
import { askEntity, entity, now, runEntity } from 'chartmesh/machine';
import { assign, emit, enqueueActions, sendTo, setup } from 'xstate';
import { priceOf, refundOf, shipmentsOf } from '../extras.ts';
import type { shipmentKind } from '../kinds.ts';
import type { OrderContext as OldContext, OrderEvent, OrderFact, OrderInput } from '../order.ts';
import { calling } from '../services.ts';
import type { ShipmentOutput } from '../shipment.ts';

const MINUTE_MS = 60_000;

export interface OrderContext extends OldContext {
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
    refund: calling<{ order: string; cents: number }>('/refund'),
    remind: calling<{ order: string; customer: string }>('/remind'),
    ship: runEntity<typeof shipmentKind>('shipments', { cancel: { type: 'cancel' } }),
  },
  actions: {
    release: sendTo(
      ({ context }) => entity('shows', context.show),
      ({ context }) => ({ type: 'release', order: context.id }),
    ),
    startShipments: enqueueActions(({ context: { id, shipments }, enqueue }) => {
      for (const { extra } of shipments) {
        const input = { order: id, extra };
        enqueue.spawnChild('ship', { id: `shipment.${extra}`, input: { input } });
      }
      enqueue.assign({ shipments: shipments.map((each) => ({ ...each, status: 'open' })) });
    }),
    // Unlike `stopChild`, this keeps waiting for the outputs, which say what has left already.
    cancelShipments: enqueueActions(({ context, enqueue }) => {
      for (const { extra, status } of context.shipments) {
        if (status === 'open') enqueue.sendTo(`shipment.${extra}`, { type: 'cancel' });
      }
    }),
    endShipment: enqueueActions(({ context, enqueue }, { extra, status }: ShipmentOutput) => {
      enqueue.stopChild(`shipment.${extra}`);
      enqueue.assign({
        shipments: context.shipments.map((each) =>
          each.extra === extra ? { ...each, status } : each,
        ),
      });
    }),
  },
  guards: {
    noneIsOpen: ({ context }) => context.shipments.every(({ status }) => status !== 'open'),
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
  context: ({ input: { extras, ...input }, self }) => ({
    ...input,
    placedAt: now(self),
    cents: 0,
    shipments: shipmentsOf(extras),
    problem: null,
    currency: 'EUR',
  }),
  on: {
    'xstate.done.actor.shipment.*': {
      actions: { type: 'endShipment', params: ({ event }) => event.output },
    },
  },
  initial: 'holding',
  states: {
    holding: {
      invoke: {
        src: 'hold',
        input: ({ context: { id, show, seats } }) => ({ key: show, payload: { order: id, seats } }),
        onDone: [
          {
            guard: ({ event }) => event.output.isHeld,
            target: 'unpaid',
            actions: assign({
              cents: ({ context, event }) => event.output.cents + priceOf(context.shipments),
            }),
          },
          { target: 'unavailable' },
        ],
        onError: 'unavailable',
      },
      // Messages to one entity keep their order, so the `release` comes after a late `hold`.
      after: { holdWithin: { target: 'cancelled', actions: assign({ problem: 'expired' }) } },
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
      after: { patience: { target: 'cancelled', actions: assign({ problem: 'expired' }) } },
    },
    // Only `settled` says how the charge has ended, and it may come before the call returns.
    charging: {
      entry: assign({ problem: null }),
      invoke: {
        src: 'chargeCard',
        input: ({ context: { id, cents, currency } }) => ({ order: id, cents, currency }),
        // The provider may have taken the money all the same.
        onError: { target: 'refunding', actions: assign({ problem: 'failed' }) },
      },
      on: {
        settled: [
          { guard: ({ event }) => event.ok, target: 'confirming' },
          { target: 'unpaid', actions: assign({ problem: 'declined' }) },
        ],
      },
      after: { settleWithin: { target: 'refunding', actions: assign({ problem: 'failed' }) } },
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
      entry: [
        emit(({ context: { customer, cents } }) => ({ type: 'sold', customer, cents })),
        'startShipments',
      ],
      on: { refund: 'cancelling' },
      after: { refundWithin: 'closing' },
    },
    // An order that finishes cancels its open shipments, although they are paid. So it waits.
    closing: { always: { guard: 'noneIsOpen', target: 'closed' } },
    // The amount of the refund is known only when each shipment has ended.
    cancelling: { entry: 'cancelShipments', always: { guard: 'noneIsOpen', target: 'refunding' } },
    // A refund must not be given up. After its last attempt the order halts, and waits for staff.
    refunding: {
      entry: 'release',
      invoke: {
        src: 'refund',
        input: ({ context }) => ({ order: context.id, cents: refundOf(context) }),
        onDone: 'refunded',
      },
    },
    closed: { type: 'final' },
    refunded: {
      type: 'final',
      entry: emit(({ context }) => ({ type: 'refunded', cents: refundOf(context) })),
    },
    cancelled: { type: 'final', entry: 'release' },
    unavailable: { type: 'final' },
  },
});
