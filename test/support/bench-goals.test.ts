import { expect, test } from 'vitest';
import { judged } from '../../bench/support/goals.mjs';

test.for([
  [9, { atMost: 2 }, false],
  [1.05, { atMost: 0.5, ofRelease: true }, false],
  [1.2, { atMost: 0.5, ofRelease: true }, true],
  [2, { atLeast: 10, ofRelease: true }, false],
  [0.8, { atLeast: 0.9, ofRelease: true }, true],
  [6, { atMost: 5, isCount: true }, true],
] as const)(
  'the benchmark figure %d misses the goal %j, and its `isRegression` is %s',
  ([measured, bounds, isRegression]) => {
    expect(judged('a figure', { measured }, bounds)).toMatchObject({ ok: false, isRegression });
  },
);
