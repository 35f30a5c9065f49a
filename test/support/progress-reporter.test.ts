import { expect, test } from 'vitest';
import { progressLine } from './progress-reporter.ts';

test.each([
  [1, 1],
  [20, 20],
  [21, 11],
  [799, 20],
  [5_000, 20],
])('a run of %i files prints %i lines of progress, the last one at its end', (total, count) => {
  const lines = Array.from({ length: total }, (_, index) => progressLine(index + 1, total));
  expect(lines.filter((line) => line !== null)).toHaveLength(count);
  expect(lines.at(-1)).toBe(` ${total} of ${total} test files have finished`);
});
