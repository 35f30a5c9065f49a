import { IndexedOrders, kindWith, type OrderKind } from './indexed-orders.ts';

export const OUTDATED = { reason: 'outdated' };
export const byFunction = kindWith(['customer'], { version: 2, migrate: { 1: (old) => old } });

/** One order finishes under version 1, without the index. Then `next` is deployed. */
export async function aged(next: OrderKind, ...open: readonly string[]): Promise<IndexedOrders> {
  const shop = await IndexedOrders.start(kindWith([]));
  await shop.add('closed', { customer: 'ann' }, 'pay', 'close');
  for (const key of open) await shop.add(key, { customer: 'ann' });
  await shop.deploy(next);
  await shop.add('new', { customer: 'ann' });
  return shop;
}
