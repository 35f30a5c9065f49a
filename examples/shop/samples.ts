/** Sample orders for the console, in a show of their own. `npm run shop` adds them once. */
import { setTimeout as pause } from 'node:timers/promises';
import { Cluster } from 'chartmesh';
import { entities } from 'chartmesh/durable';
import type { Extra } from './extras.ts';
import type { orderKind, showKind } from './kinds.ts';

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

/** `undeliverable` is the stand-in provider's set of orders whose next parcel it refuses. */
export async function addSamples(undeliverable: Set<string>): Promise<void> {
  const orders = entities<typeof orderKind>(Cluster, { name: 'orders' });
  const shows = entities<typeof showKind>(Cluster, { name: 'shows' });
  if (await shows.get('matinee').snapshot()) return;
  await shows.create('matinee', { capacity: 400, centsPerSeat: 1_800 });

  const play = async (story: (typeof STORIES)[number], index: number) => {
    const id = `o-${101 + index}`;
    const customer = CUSTOMERS[index % CUSTOMERS.length] ?? '';
    const seats = 1 + (index % 4);
    const input = { id, customer, show: 'matinee', seats, extras: EXTRAS[story] ?? [] };
    if (story === 'blocked') undeliverable.add(id);
    const order = await orders.create(id, input, { by: customer });
    const send = (type: 'pay' | 'cancel' | 'refund') => order.ask({ type }, { by: customer });
    const reaches = (state: 'awaitingPayment' | 'paid') =>
      until(async () => (await order.snapshot())?.matches(state));
    await reaches('awaitingPayment');
    if (story === 'unpaid') return;
    if (story === 'cancelled') return send('cancel');
    await send('pay');
    await reaches('paid');
    await until(async () => !undeliverable.has(id));
    // A blocked order cannot be refunded until staff have found out whether its parcel has left.
    return story === 'refunded' || story === 'blocked' ? send('refund') : undefined;
  };
  await Promise.all([...STORIES, ...STORIES, ...STORIES].map(play));
  // A click on an order that was already cancelled becomes a dead letter.
  await orders.get('o-104').post({ type: 'pay' }, { by: 'edsger' });
}

async function until(test: () => Promise<boolean | undefined>): Promise<void> {
  for (let tries = 0; tries < 600; tries += 1) {
    if (await test()) return;
    await pause(100);
  }
  throw new Error('A sample order has not advanced for a minute');
}
