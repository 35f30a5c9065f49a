import { describe, expect, test } from 'vitest';
import {
  afterMiss,
  afterRefusal,
  afterStart,
  mustRefuse,
  NO_LOAD,
  sliceLeftMs,
  sliceMs,
} from '../../src/load/overload.ts';

const call = (readAt: number, timeoutMs = 1_000) => ({ readAt, timeoutMs });
const missed = (...readAt: number[]) =>
  readAt.reduce((load, at) => afterMiss(load, call(at), at + 1_000), NO_LOAD);

describe('a call that has waited for 50 of its 1,000 ms', () => {
  test.each([
    ['no miss', NO_LOAD, false],
    ['one miss', missed(100), false],
    ['two misses that arrived 99 ms apart', missed(1, 100), false],
    ['two misses that arrived 100 ms apart', missed(0, 100), true],
    [
      'two misses with a prompt start between them',
      afterMiss(afterStart(missed(0), 499), call(100), 1_100),
      false,
    ],
    [
      'two misses with a late start between them',
      afterMiss(afterStart(missed(0), 500), call(100), 1_100),
      true,
    ],
  ])('is refused only after enough misses: %s', (_, load, isRefused) => {
    expect(mustRefuse(load, call(1_100), 1_150)).toBe(isRefused);
  });
});

describe('a method that became overloaded at 1,100 ms', () => {
  const load = missed(0, 100);

  test.each([
    ['has waited for less than 5 % of its timeout', call(1_101), 1_150, false],
    ['has a longer timeout than the missed calls', call(1_100, 1_001), 1_900, false],
    ['has a shorter timeout than the missed calls', call(1_100, 100), 1_105, true],
    ['gets its turn just within the next second', call(2_000), 2_099, true],
    ['gets its turn a second later', call(2_000), 2_100, false],
  ])('decides about a call that %s', (_, waiting, now, isRefused) => {
    expect(mustRefuse(load, waiting, now)).toBe(isRefused);
  });

  test('stays overloaded for a second after each refusal', () => {
    expect(mustRefuse(afterRefusal(load, 2_000), call(2_900), 2_999)).toBe(true);
  });
});

test.each([
  [0, 10],
  [5, 100],
  [1_200, 500],
])('after a pause of %i ms, a slice lasts %i ms', (pauseMs, ms) => {
  expect(sliceMs(pauseMs)).toBe(ms);
});

test.each([
  [20, 10],
  [1_000, 100],
])('a call with a timeout of %i ms ends its slice within %i ms', (timeoutMs, ms) => {
  expect(sliceLeftMs(call(0, timeoutMs))).toBe(ms);
});
