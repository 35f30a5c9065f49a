/** The kinds of the second version. Only the orders have changed. */
import { defineKind } from 'chartmesh/durable';
import { KEEP_HISTORY_MS, OrderEvents } from '../kinds.ts';
import type { OrderContext as OldContext } from '../order.ts';
import { order } from './order.ts';

export { reportKind, shipmentKind, showKind } from '../kinds.ts';

export const orderKind = defineKind({
  name: 'orders',
  machine: order,
  schema: OrderEvents,
  index: { customer: ({ context }) => context.customer, show: ({ context }) => context.show },
  sort: { placed: { by: ({ context }) => context.placedAt, within: 'customer' } },
  history: { keepMs: KEEP_HISTORY_MS },
  feeds: ['invoices'],
  version: 2,
  migrate: {
    1: {
      states: { awaitingPayment: 'unpaid' },
      actors: { charge: 'chargeCard' },
      delays: { payWithin: 'patience' },
      context: (old: OldContext) => ({ ...old, currency: 'EUR' }),
      // A charge that the deploy interrupts keeps its key, and gets the currency as well.
      inputs: {
        chargeCard: (old: { order: string; cents: number }) => ({ ...old, currency: 'EUR' }),
      },
      // Orders that were paid before the deploy are closed, too, 30 days after their migration.
      start: { delays: ['refundWithin'] },
    },
  },
});
