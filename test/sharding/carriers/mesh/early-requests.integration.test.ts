import { expect, test } from 'vitest';
import { EarlyRequests } from '../../../../src/sharding/carriers/mesh/outgoing-requests.ts';
import { TestClock } from '../../../../src/testing/clock/clock.ts';
import { frame } from './early-requests.fixtures.ts';

test('`EarlyRequests` buffers at most 1,000 requests, with at most 64 MiB in total', () => {
  const small = new EarlyRequests(new TestClock());
  const large = new EarlyRequests(new TestClock());
  const put = (early: EarlyRequests, bytes: number, count: number) =>
    Array.from({ length: count }, () => early.add(frame(1, bytes))).filter(Boolean).length;
  expect(put(small, 1, 1_001)).toBe(1_000);
  expect(put(large, 4_194_304, 17)).toBe(16);
  expect(large.take(() => true)).toHaveLength(16);
  expect(put(large, 4_194_304, 17)).toBe(16);
});
