/** Sample orders for the console, in a show of their own. `npm run shop` adds them once. */
import { setTimeout as pause } from 'node:timers/promises';
import { Cluster } from 'chartmesh';
import { EntityError, entities } from 'chartmesh/durable';
import type { Extra } from './extras.ts';
import type { orderKind, shipmentKind, showKind } from './kinds.ts';

const CUSTOMERS = ['grace', 'alan', 'margaret', 'edsger', 'barbara'];

/** What the customer does. The carrier refuses the parcel of a `blocked` order. */
const STORIES = [
  ...(['paid', 'unpaid', 'shipping', 'cancelled', 'paid', 'refunded'] as const),
  ...(['shipping', 'unpaid', 'blocked', 'paid', 'shipping', 'paid'] as const),
];

const EXTRAS: Readonly<Record<string, Extra[]>> = {
  shipping: ['programme', 'vinyl'],
  blocked: ['programme', 'vinyl'],
  refunded: ['vinyl'],
};

const SAMPLES = [...STORIES, ...STORIES, ...STORIES].map((story, index) => ({
  story,
  input: {
    id: `o-${101 + index}`,
    customer: CUSTOMERS[index % CUSTOMERS.length] ?? '',
    show: 'matinee',
    seats: 1 + (index % 4),
    extras: EXTRAS[story] ?? [],
  },
}));

/** The orders whose parcels the provider must refuse until `addSamples` has resolved. */
export const UNDELIVERABLE = SAMPLES.filter(({ story }) => story === 'blocked').map(
  ({ input }) => input.id,
);

/**
 * Adds the samples, or completes them if the shop was killed while it added them. `refunds` is the
 * stand-in provider's list of refunded orders, which it refuses to charge again.
 */
export async function addSamples(refunds: Map<string, number>): Promise<void> {
  const orders = entities<typeof orderKind>(Cluster, { name: 'orders' });
  const shipments = entities<typeof shipmentKind>(Cluster, { name: 'shipments' });
  const shows = entities<typeof showKind>(Cluster, { name: 'shows' });
  // This empty show exists for as long as the samples are incomplete.
  const marker = 'adding-samples';
  if ((await shows.get('matinee').snapshot()) && !(await shows.get(marker).snapshot())) return;
  await shows.create(marker, { capacity: 0, centsPerSeat: 0 });
  await shows.create('matinee', { capacity: 400, centsPerSeat: 1_800 });

  /** Takes the next step of a story, and resolves to true if there is none left. */
  async function advance({ story, input }: (typeof SAMPLES)[number]): Promise<boolean> {
    const { id, customer: by } = input;
    const state = await orders.get(id).snapshot();
    const send = (type: 'pay' | 'cancel' | 'refund') => orders.get(id).ask({ type }, { by });
    if (!state) await orders.create(id, input, { by });
    else if (state.status === 'done') {
      const wasPaid = state.context.shipments.some(({ status }) => status !== 'ordered');
      if (story === 'cancelled' || wasPaid) return true;
      // The order has timed out while the shop was down, so its story begins again.
      refunds.delete(id);
      await orders.forget(id);
    } else if (state.matches('awaitingPayment')) {
      if (story === 'unpaid') return true;
      await send(story === 'cancelled' ? 'cancel' : 'pay');
    } else if (state.matches('paid')) {
      if (story === 'paid' || story === 'shipping') return true;
      // A blocked order cannot be refunded until staff have found out whether its parcel has left.
      if (story === 'refunded' || (await hasHaltedShipment(id))) await send('refund');
    } else return state.matches('cancelling');
    return false;
  }

  async function hasHaltedShipment(order: string): Promise<boolean> {
    for (const { key } of await shipments.list({ status: 'halted' })) {
      if ((await shipments.get(key).snapshot())?.context.order === order) return true;
    }
    return false;
  }

  await Promise.all(SAMPLES.map((sample) => until(() => advance(sample))));
  // A click on an order that was already cancelled becomes a dead letter.
  await orders.get('o-104').post({ type: 'pay' }, { by: 'edsger', once: 'sample' });
  await shows.forget(marker);
}

async function until(test: () => Promise<boolean>): Promise<void> {
  let cause: unknown;
  for (let tries = 0; tries < 600; tries += 1) {
    try {
      if (await test()) return;
    } catch (error) {
      // An order may change between a snapshot and an event, for example by expiring.
      if (!(error instanceof EntityError)) throw error;
      cause = error;
    }
    await pause(100);
  }
  throw new Error('A sample order has not advanced for a minute', { cause });
}
