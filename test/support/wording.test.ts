/** Tests the general helpers of `src/support/` that format text. */
import { expect, test } from 'vitest';
import { durationText, elapsedText } from '../../src/support/durations.ts';
import { counted } from '../../src/support/plurals.ts';
import { quoted } from '../../src/support/shell.ts';

test.each([
  [250, '250 ms', '0 s'],
  [1_500, '1.5 s', '1 s'],
  [59_900, '59.9 s', '59 s'],
  [100_000, '1.7 min', '1.6 min'],
  [170_000, '2.8 min', '2 min'],
  [5_400_000, '1.5 h', '1.5 h'],
  [2_592_000_000, '30 d', '30 d'],
])('%i ms is %s as a duration, and %s as an age', (ms, duration, age) => {
  expect([durationText(ms), elapsedText(ms)]).toEqual([duration, age]);
});

test('an age that is negative because two clocks differ is shown as zero', () => {
  expect(elapsedText(-5_000)).toBe('0 s');
});

test('a noun agrees with its count', () => {
  const texts = [counted(0, 'key'), counted(1, 'key'), counted(20_000, 'entity', 'entities')];
  expect(texts).toEqual(['0 keys', '1 key', '20,000 entities']);
});

test.each([
  ['orders/o-1', 'orders/o-1'],
  ["orders/Ann's $HOME", "'orders/Ann'\\''s $HOME'"],
  ['orders/a\u202eb', "'orders/a'$'\\u202e''b'"],
])('the word %j is quoted for a shell as %s', (word, expected) => {
  expect(quoted(word)).toBe(expected);
});
