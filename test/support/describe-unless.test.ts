import { expect, test } from 'vitest';
import { fateOf } from './describe-unless.ts';

test.each([
  ['run when all is there', null, false, 'run'],
  ['run in CI when all is there', null, true, 'run'],
  ['are skipped when something is missing', 'no git history', false, 'skip'],
  ['fail in CI when something is missing', 'no git history', true, 'fail'],
] as const)('tests with a prerequisite %s', (_, problem, mustRun, fate) => {
  expect(fateOf(problem, mustRun)).toBe(fate);
});
