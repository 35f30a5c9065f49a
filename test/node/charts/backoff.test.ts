import { expect, it, test } from 'vitest';
import { longestDelayMs } from '../../../src/node/charts/lifecycle.ts';

const LIMITS = { reconnectBaseDelayMs: 1_000, reconnectMaxDelayMs: 30_000 };

test.each([
  [0, 1_000],
  [1, 2_000],
  [4, 16_000],
  [5, 30_000],
  [1_000_000, 30_000],
  [Number.POSITIVE_INFINITY, 30_000],
])('reconnect attempt %d waits at most %d ms', (attempt, expected) => {
  expect(longestDelayMs(LIMITS, attempt)).toBe(expected);
});

it('the reconnect backoff grows from 1 ms to the largest allowed maximum without overflow', () => {
  const limits = { reconnectBaseDelayMs: 1, reconnectMaxDelayMs: 2_147_483_647 };
  expect(longestDelayMs(limits, 31)).toBe(2_147_483_647);
});
