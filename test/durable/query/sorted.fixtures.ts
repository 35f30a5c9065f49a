import { IndexedOrders, kindWith } from './indexed-orders.ts';

export const by = ({ context }: { context: Record<string, unknown> }) => context.total;
export const sorted = kindWith(['customer'], {
  sort: { total: { by }, own: { by, within: 'customer' } },
});

export async function filled(kind = sorted): Promise<IndexedOrders> {
  const shop = await IndexedOrders.start(kind, null);
  await shop.add('a', { customer: 1, total: 10 });
  await shop.add('b', { customer: 12, total: 9 }, 'pay');
  await shop.add('c', { customer: 1, total: -2.5 }, 'pay');
  await shop.add('d', { customer: 1, total: 9 });
  await shop.add('e', { customer: 1, total: null });
  return shop;
}

export const page = (shop: IndexedOrders, query: object) =>
  shop.sim.settle(shop.orders('n2').list({ sort: 'total', ...query }));
export const keys = async (shop: IndexedOrders, query: object = {}) =>
  (await page(shop, query)).map(({ key }) => key).join(' ');
