import { expect, test } from 'vitest';
import { isEligibleRecord } from '../../../src/durable/sequence/eligibility.ts';

function recordWith({ record = {}, root = {}, child = {} }) {
  const step = { status: 'queued', attempt: 0, lastError: null, retryAt: null } as const;
  const pay = { src: 'pay', snapshot: { status: 'active', step }, ...child };
  return {
    ...{ life: 'a', at: 1, counter: 1, spilledUntil: 0 },
    ...{ delays: [], spent: [], effects: [], asks: [], messages: [] },
    root: { status: 'active', value: 'pay', children: { pay }, ...root },
    ...record,
  };
}

test('a job that only waits for its step may run without actors', () => {
  expect(isEligibleRecord(recordWith({}))).toBe(true);
});

test.each([
  { record: { unknown: 1 } },
  { root: { unknown: 1 } },
  { child: { unknown: 1 } },
  { record: { delays: [{}] } },
  { record: { effects: [{}] } },
  { root: { status: 'done' } },
  { child: { src: 'other' } },
])('a job with %j needs actors', (changes) => {
  expect(isEligibleRecord(recordWith(changes))).toBe(false);
});
