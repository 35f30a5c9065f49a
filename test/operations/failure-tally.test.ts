import { expect, test } from 'vitest';
import { FailureTally } from '../../src/operations/failure-tally.ts';

test('`FailureTally` puts failures with the same cause into one group, even across many kinds', () => {
  const tally = new FailureTally();
  for (const kind of 'abcdefghijkl') tally.add(kind, 'k1', 'status 503');
  tally.add('a', 'k2', 'declined');
  expect(tally.groups()).toEqual([
    { cause: 'status 503', count: 12, ids: ['a/k1', 'b/k1', 'c/k1'] },
    { cause: 'declined', count: 1, ids: ['a/k2'] },
  ]);
});
