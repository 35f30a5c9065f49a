/** `keyPrefix` in each store: what it selects, and what the SQL stores read for it. */
import { expect, test } from 'vitest';
import { IndexedOrders, kindWith } from './indexed-orders.ts';

test.each([[17], [null], ['a\0'], ['\ud83d']])('the prefix %j is refused', async (keyPrefix) => {
  const shop = await IndexedOrders.start(kindWith([]));
  expect(await shop.outcome(shop.orders().count({ keyPrefix } as object))).toMatchObject({
    name: 'InvalidEntityOptionError',
    message: expect.stringContaining('keyPrefix'),
  });
});
