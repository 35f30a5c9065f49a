import { expect, test } from 'vitest';
import { Changing } from '../../../src/cli/selection/changing.ts';

const row = (key: string, since: number) => ({ key, node: 'a@10.0.0.1:4369', since });

test('paging through actors that keep changing state terminates, and lists each at most twice', () => {
  const changing = new Changing('actor', 10_000);
  const keys = (now: number, ...rows: readonly ReturnType<typeof row>[]) =>
    changing.pick(rows, now)?.map(({ key }) => key);
  expect(keys(10_100, row('1', 5_000), row('2', 9_000))).toEqual(['1', '2']);
  expect(keys(10_200, row('3', 9_500), row('1', 10_050))).toEqual(['3', '1']);
  expect(keys(10_300, row('1', 10_150), row('4', 10_160))).toEqual(['4']);
  expect(keys(12_300, row('1', 12_200), row('5', 12_250))).toEqual(['5']);
  expect(keys(12_400, row('1', 12_201), row('6', 12_350))).toBeUndefined();
});

test('paging through entities does not stop early when their timestamps lie in the future because of clock skew', () => {
  const changing = new Changing('entity', 10_000);
  expect(changing.pick([row('1', 90_000)], 10_100)).toHaveLength(1);
  expect(changing.pick([row('2', 95_000)], 20_000)).toHaveLength(1);
});
