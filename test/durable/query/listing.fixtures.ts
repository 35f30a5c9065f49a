import { IndexedOrders, kindWith } from './indexed-orders.ts';

export const kind = kindWith(['customer', 'seats']);

export async function filled(): Promise<IndexedOrders> {
  const shop = await IndexedOrders.start(kind, null);
  await shop.add('a', { customer: 'ann', seats: 1 });
  await shop.add('b', { customer: 'bob', seats: 2 }, 'remind');
  await shop.add('c', { customer: 'ann', seats: 2 }, 'pay');
  await shop.add('d', { customer: 'ann', seats: '2' }, 'pay', 'ship');
  await shop.add('e', { customer: 'bob', seats: true }, 'pay', 'close');
  await shop.add('f', {}, 'break');
  await shop.sim.advance(5_000);
  return shop;
}
