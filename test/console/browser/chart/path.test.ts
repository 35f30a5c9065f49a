import { expect, test } from 'vitest';
import { pathOf } from '../../../../src/console/browser/chart/path.ts';

test('`pathOf` gives each visited state the transition that last entered it, its number of visits and the time spent in it', () => {
  const taken = [
    [0, ['open'], []],
    [100, ['paying', 'paying.card'], [0]],
    [130, ['paying', 'paying.card'], [3]],
    [200, ['open'], [1]],
  ] as const;
  const rest = { label: '', state: '', isFailure: false, by: null, guards: [], notes: [] };
  const path = pathOf(
    taken.map(([at, active, edges], index) => ({ ...rest, seq: index + 1, at, active, edges })),
  );
  expect(Object.fromEntries(path.visits)).toEqual({
    open: { seq: 4, times: 2, spentMs: 100 },
    paying: { seq: 2, times: 1, spentMs: 100 },
    'paying.card': { seq: 2, times: 1, spentMs: 100 },
  });
  expect([...path.edges]).toEqual([0, 3, 1]);
});
