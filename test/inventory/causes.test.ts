import { expect, test } from 'vitest';
import { causesOf } from '../../src/inventory/causes.ts';

/** `key: error` for each entity; the causes as `count text`. */
function causes(...lines: readonly string[]): readonly string[] {
  const failed = lines.map((line) => {
    const [key = '', ...rest] = line.split(': ');
    return { key, halted: rest.join(': '), count: 1, isUnreadable: false };
  });
  return causesOf(failed).map(({ count, text }) => `${count} ${text}`);
}

test.each([
  ['keys', ['ada: no card for ada', 'b c: no card for b c'], '2 no card for …'],
  ['a key inside words', ['a: a has a bad card', 'b: b has b bad card'], '2 … has … bad card'],
  ['ids', ['a: 503 (req_8f3a-77)', 'b: 503 (req_11)'], '2 503 (…)'],
  ['ids of letters', ['a: ch_KqzTxWbn failed', 'b: ch_PPaazzQr failed'], '2 … failed'],
  ['amounts', ['a: 1,200.50 is over 99', 'b: 450 is over 99'], '2 … is over 99'],
  ['addresses', ['a: to x@shop.test: lost', 'b: to yy@shop.test: lost'], '2 to …: lost'],
])('halt errors that differ only in %s are grouped as one cause', (_, lines, cause) => {
  expect(causes(...lines)).toEqual([cause]);
});

test('halt errors with different words or HTTP statuses are separate causes, the most frequent first', () => {
  expect(causes('x: no stock', 'a: 401 for a', 'b: 503 for b', 'c: 503 for c')).toEqual([
    '2 503 for …',
    '1 no stock',
    '1 401 for a',
  ]);
});

test('halt errors with many different three-digit numbers are grouped, because the numbers are unlikely to be HTTP statuses', () => {
  const lines = Array.from({ length: 7 }, (_, n) => `k${n}: ${400 + n} cents are missing`);
  expect(causes(...lines)).toEqual(['7 … cents are missing']);
});

test('halted and unreadable entities are grouped separately, and each cause names keys', () => {
  const failed = { halted: 'no $& for o-1', count: 1, key: 'o-1', isUnreadable: false };
  expect(causesOf([failed, { ...failed, count: 3, isUnreadable: true }])).toEqual([
    { text: 'no $& for o-1', isUnreadable: true, count: 3, keys: ['o-1'] },
    { text: 'no $& for o-1', isUnreadable: false, count: 1, keys: ['o-1'] },
  ]);
});
