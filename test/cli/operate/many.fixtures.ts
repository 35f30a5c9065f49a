import { expect } from 'vitest';
import { openShop } from '../shop.ts';

export const keys = (count: number, prefix = 'o') =>
  Array.from({ length: count }, (_, at) => `${prefix}-${at}`);

export async function shopWith(count: number, config = {}) {
  const shop = await openShop(config);
  await Promise.all(keys(count).map((key) => shop.orders.get(key).ask({ type: 'order:note' })));
  const halt = async (some: readonly string[], error: string) => {
    shop.provider.error = error;
    await Promise.all(some.map((key) => shop.orders.get(key).ask({ type: 'pay' })));
    for (const key of some) await expect.poll(() => shop.stateOf(key)).toHaveProperty('halted');
    shop.provider.error = null;
  };
  return { ...shop, halt };
}
