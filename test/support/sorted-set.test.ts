import { expect, test } from 'vitest';
import { SortedSet } from '../../src/support/sorted-set.ts';

/** Each number below a prime once, in a shuffled order. */
const shuffled = (prime: number) => Array.from({ length: prime }, (_, at) => (at * 7_001) % prime);

test('a sorted set keeps its order while values come and go', () => {
  const set = new SortedSet<number>((a, b) => a - b);
  const values = shuffled(2_003);
  for (const value of [...values, ...values]) set.add(value);
  const isKept = (value: number) => value % 3 === 0 && (value < 500 || value > 1_500);
  for (const value of [...values, -1, 9_999]) if (!isKept(value)) set.delete(value);
  expect([...set.from(() => true)]).toEqual(values.filter(isKept).sort((a, b) => a - b));
  expect(
    set.range(
      (value) => value > 492,
      () => true,
      3,
    ),
  ).toEqual([495, 498, 1_503]);
  expect(set.shift((value) => value < 7, 9)).toEqual([0, 3, 6]);
  expect([set.pop(), set.first(() => true), set.first(() => false), set.size]).toEqual([
    2_001,
    9,
    undefined,
    330,
  ]);
});

test('an insert among 100,000 values takes fewer than 20 comparisons on average', () => {
  let compared = 0;
  const set = new SortedSet<number>((a, b) => {
    compared += 1;
    return a - b;
  });
  for (const value of shuffled(100_003)) set.add(value);
  expect(compared / set.size).toBeLessThan(20);
});
