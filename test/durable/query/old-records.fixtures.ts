import { expect } from 'vitest';
import { IndexedOrders, kindWith, type OrderKind } from './indexed-orders.ts';

export const plain = kindWith([]);
export const indexed = kindWith(['customer']);
export const OF_ANN = { where: { customer: 'ann' } };

export async function filled(...kinds: readonly OrderKind[]): Promise<IndexedOrders> {
  const shop = await IndexedOrders.start(...kinds);
  await shop.add('a', { customer: 'ann' });
  await shop.add('b', { customer: 'bob' }, 'remind');
  await shop.add('c', { customer: 'ann' }, 'pay', 'close');
  return shop;
}

export async function expectOutdated(
  shop: IndexedOrders,
  filter: object,
  why: string,
): Promise<void> {
  for (const call of ['list', 'count'] as const) {
    expect(await shop.outcome(shop.orders()[call](filter))).toMatchObject({
      reason: 'outdated',
      retryable: false,
      message: expect.stringContaining(why),
      hint: expect.stringContaining('migrateAll()'),
      cause: { message: expect.stringContaining(why) },
    });
  }
}
