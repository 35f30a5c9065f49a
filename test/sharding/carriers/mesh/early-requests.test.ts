import { expect, test } from 'vitest';
import { EarlyRequests } from '../../../../src/sharding/carriers/mesh/outgoing-requests.ts';
import { TestClock } from '../../../../src/testing/clock/clock.ts';

const frame = (shard: number, bytes = 0, ttlMs = 0) => ({
  ...{ exchange: 0, shard, type: 'x', data: new Uint8Array(bytes), headers: {} },
  ...{ ttlMs, timeoutMs: 0 },
});

test('`EarlyRequests` buffers at most 1,000 requests, with at most 64 MiB in total', {
  tags: 'slow',
}, () => {
  const small = new EarlyRequests(new TestClock());
  const large = new EarlyRequests(new TestClock());
  const put = (early: EarlyRequests, bytes: number, count: number) =>
    Array.from({ length: count }, () => early.add(frame(1, bytes))).filter(Boolean).length;
  expect(put(small, 1, 1_001)).toBe(1_000);
  expect(put(large, 4_194_304, 17)).toBe(16);
  expect(large.take(() => true)).toHaveLength(16);
  expect(put(large, 4_194_304, 17)).toBe(16);
});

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
