import { expect, test } from 'vitest';
import { Insights } from '../../../src/console/problems/insights.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';
import { countsOf, inState, instance, machine, row, standIn } from './stand-in.ts';

test('the console analyses at most twenty states with stuck entities, and does not repeat that at every poll', () => {
  const clock = new TestClock();
  const names = Array.from({ length: 30 }, (_, index) => `order.s${index}`);
  const stuck = inState(9, { stuck: 9, declaredMs: 1 });
  const states = Object.fromEntries(names.map((name) => [name, stuck]));
  const compared: unknown[] = [];
  const list = async ({ state }: { state?: string | undefined }) => {
    compared.push(state);
    return { rows: [], next: null };
  };
  const insights = new Insights(standIn({ list }), clock);
  const counts = countsOf([machine('entity:orders', states)]);
  for (let second = 0; second < 5; second += 1) {
    for (const name of names) insights.of('entity:orders', name, counts);
    clock.advance(1_000);
  }
  expect(compared).toEqual(names.slice(0, 20));
});

test('the context values that stuck entities have in common are computed in the background, and returned by a later poll', async () => {
  const clock = new TestClock();
  const since = clock.wallNow() - 60_000;
  const paying = inState(10, { stuck: 10, declaredMs: 1 });
  const orders = machine('entity:orders', { 'order.paying': paying, 'order.riding': inState(10) });
  const source = standIn({
    list: async ({ state = '' }) => {
      const keys = Array.from({ length: 10 }, (_, index) => `${state} ${index}`);
      return { rows: keys.map((key) => row({ key, since })), next: null };
    },
    show: async ({ key }) => instance({ context: { isPaid: !key.startsWith('order.paying') } }),
  });
  const insights = new Insights(source, clock);
  await expect
    .poll(() => insights.of('entity:orders', 'order.paying', countsOf([orders]))?.shared)
    .toEqual([{ field: 'isPaid', value: 'false', stuck: [10, 10], others: [0, 10] }]);
});
