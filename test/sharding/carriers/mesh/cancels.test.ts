import { expect, test } from 'vitest';
import { Cancels } from '../../../../src/sharding/carriers/mesh/incoming-requests.ts';

test('`Cancels` drops its entries for remote endpoints without a running request, so it stays small however many a peer uses', () => {
  const cancels = new Cancels();
  const cancelled: string[] = [];
  cancels.set(1, 7, () => cancelled.push('first'));
  for (let number = 2; number < 1_000; number += 1) {
    cancels.set(number, 7, () => cancelled.push('another'));
    cancels.take(number, 7);
    expect(cancels.size).toBeLessThanOrEqual(16);
  }
  // The last slot, and the same slot in the next round.
  cancels.set(2, 131_071, () => cancelled.push('old'));
  cancels.set(2, 262_143, () => cancelled.push('new'));
  expect(cancels.take(2, 131_071)).toBe(undefined);
  for (const cancel of cancels.clear()) cancel();
  expect([cancelled.sort(), cancels.size]).toEqual([['first', 'new'], 0]);
});
