import { expect, test } from 'vitest';
import { EarlyRequests } from '../../../../src/sharding/carriers/mesh/outgoing-requests.ts';
import { TestClock } from '../../../../src/testing/clock/clock.ts';
import { frame } from './early-requests.fixtures.ts';

test('`EarlyRequests` returns the buffered requests of a shard in order, with the waiting time deducted from their TTLs', () => {
  const clock = new TestClock();
  const early = new EarlyRequests(clock);
  for (const [shard, ttlMs] of [[1, 500] as const, [2, 0] as const, [1, 100] as const]) {
    early.add(frame(shard, 0, ttlMs));
  }
  clock.advance(200);
  const left = (of: number) => early.take(({ shard }) => shard === of).map(({ ttlMs }) => ttlMs);
  expect([left(1), left(1), left(2)]).toEqual([[300, Number.MIN_VALUE], [], [0]]);
});
