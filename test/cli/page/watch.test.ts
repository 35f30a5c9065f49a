import { expect, test } from 'vitest';
import { Watch } from '../../../src/cli/page/watch.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';
import { countsOf, inState, instance, machine, row, standIn } from './stand-in.ts';

test('only twenty of many stuck states are compared, and not every second', {
  tags: 'slow',
}, async () => {
  const clock = new TestClock();
  const names = Array.from({ length: 30 }, (_, index) => `order.s${index}`);
  const stuck = inState(9, { stuck: 9, usualMs: 1 });
  const states = Object.fromEntries(names.map((name) => [name, stuck]));
  const compared: string[] = [];
  const source = standIn({
    counts: async () => countsOf([machine('entity:orders', states)]),
    list: async ({ state }) => {
      if (state) compared.push(state);
      return { rows: [], next: null };
    },
  });
  let rounds = 0;
  const write = () => {
    rounds += 1;
  };
  const watch = new Watch(source, clock, 'shop');
  watch.follow({}, { write, writableLength: 0, destroy: () => {} });
  for (let second = 1; second <= 5; second += 1) {
    clock.advance(1_000);
    await expect.poll(() => rounds).toBe(second);
  }
  watch.stop();
  expect(compared).toEqual(names.slice(0, 20));
});

test('a newly opened page soon shows what stuck instances have in common', async () => {
  const clock = new TestClock();
  const since = clock.wallNow() - 60_000;
  const paying = inState(10, { stuck: 10, usualMs: 1 });
  const orders = machine('entity:orders', { 'order.paying': paying, 'order.riding': inState(10) });
  const source = standIn({
    counts: async () => countsOf([orders]),
    list: async ({ state = '' }) => {
      const keys = Array.from({ length: 10 }, (_, index) => `${state} ${index}`);
      return { rows: keys.map((key) => row({ key, since })), next: null };
    },
    show: async ({ key }) => instance({ context: { isPaid: !key.startsWith('order.paying') } }),
  });
  const written: string[] = [];
  const watch = new Watch(source, clock, 'shop');
  watch.follow({}, { write: (text) => written.push(text), writableLength: 0, destroy() {} });
  for (const round of [1, 2]) {
    clock.advance(1_000);
    await expect.poll(() => written).toHaveLength(round);
  }
  watch.stop();
  expect(written[1]).toContain('10 of 10 orders looked at have isPaid false');
});

test('a failed request is reported alongside the known data', async () => {
  const clock = new TestClock();
  const orders = machine('entity:orders', { 'order.open': inState(9) });
  let isBroken = false;
  const list = async () => {
    if (isBroken) throw new Error('the store does not answer');
    return { rows: [row()], next: null };
  };
  const source = standIn({ counts: async () => countsOf([orders]), list });
  const written: string[] = [];
  const watch = new Watch(source, clock, 'shop');
  const reader = { write: (text: string) => written.push(text), writableLength: 0, destroy() {} };
  watch.follow({ machine: 'entity:orders', state: 'order.open' }, reader);
  clock.advance(1_000);
  await expect.poll(() => written).toHaveLength(1);
  isBroken = true;
  clock.advance(1_000);
  await expect.poll(() => written).toHaveLength(2);
  watch.stop();
  expect(written[1]).toMatch(/"problem":"the store does not answer"/);
  expect(written[1]).not.toMatch(/"list":null|"chart":null/);
});
