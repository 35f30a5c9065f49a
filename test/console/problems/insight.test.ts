import { expect, test } from 'vitest';
import { insightOf } from '../../../src/console/problems/insight.ts';
import type { InstanceRow, Source } from '../../../src/console/problems/source.ts';
import { instance, row, standIn } from './stand-in.ts';

/** Orders in two states, the oldest first. `paying` hangs with one provider. */
function shop(paying: number, riding: number): Pick<Source, 'list' | 'show'> {
  const orders = (count: number, state: string, since: number) =>
    Array.from({ length: count }, (_, index) => row({ key: `${state} ${index}`, state, since }));
  const all = [...orders(paying, 'paying', 1_000), ...orders(riding, 'riding', 90_000)];
  const isIn = (state = '') => {
    return (each: InstanceRow) => state === '' || state === `order.${each.state}`;
  };
  return {
    list: async ({ state, after = '0', limit = 200 }) => {
      const [from, rows] = [Number(after), all.filter(isIn(state))];
      const next = from + limit < rows.length ? `${from + limit}` : null;
      return { rows: rows.slice(from, from + limit), next };
    },
    show: async ({ key }) => {
      const provider = key.startsWith('paying') ? 'nordpay' : 'cardia';
      return instance({ key, context: { store: 'Harbour', payment: { provider } } });
    },
  };
}

test.each([20, 250, 5_000])(
  'comparing %d stuck orders with orders in other states finds the context value that only the stuck ones share',
  async (stuck) => {
    const states = { order: stuck + 40, 'order.paying': stuck, 'order.riding': 40 };
    const counts = Object.entries(states).map(([id, count]) => [id, { count }]);
    const asked = { machine: 'entity:orders', state: 'order.paying', stuckMs: 20_000 };
    const source = standIn(shop(stuck, 40));
    const { shared } = await insightOf(
      source,
      { ...asked, states: Object.fromEntries(counts) },
      100_000,
    );
    const looked = Math.min(stuck, 30);
    expect(shared).toEqual([
      {
        ...{ field: 'payment.provider', value: '"nordpay"' },
        ...{ stuck: [looked, looked], others: [0, 30] },
      },
    ]);
  },
);
