import { expect, test } from 'vitest';
import { regressionsOf } from '../../bench/cost/comparison.mjs';

const counts = { calls: 1_000, timers: 9, statements: 5, bytes: 100 };
const saved = { ask: { counts, functions: { 'run a.ts': 990, 'copy b.ts': 10 } } };
const functions = { 'run a.ts': 990, 'copy b.ts': 14, 'hash c.ts': 7 };
const reportsOf = (changes: object) =>
  regressionsOf(saved, { ask: { counts: { ...counts, ...changes }, functions } });

test('the cost check accepts up to one percent more function calls than the saved baseline, and any growth in allocated bytes', () => {
  expect(reportsOf({ calls: 1_010, timers: 8, bytes: 900 })).toEqual([]);
});

test.for([
  [{ calls: 1_011 }, '1011 calls instead of 1000'],
  [{ timers: 10 }, '10 timers instead of 9'],
  [{ statements: 6 }, '6 statements instead of 5'],
] as const)(
  'the cost check fails if the counts grow to %j, and lists the functions that are called more often',
  ([changes, text]) => {
    expect(reportsOf(changes)).toEqual([
      `One ask takes ${text}. Added calls:\n    7 hash c.ts\n    4 copy b.ts`,
    ]);
  },
);
