// @module-tag slow
/** `JOB_SEEDS=1000` runs more seeds, and `-t 'seed 7$'` one of them. */
import { expect, test } from 'vitest';
import { comparePaths } from './random-jobs.ts';

const seeds = Array.from({ length: Number(process.env.JOB_SEEDS ?? 12) }, (_, at) => at + 1);
const phases = new Set<string>();

test.each(seeds)(
  'random jobs have the same writes, calls and reports with and without actors: seed %i',
  (seed) => comparePaths(seed, 40, phases),
);

test('in those runs, jobs have moved to actors in each phase of a step', () => {
  expect([...phases]).toEqual(
    expect.arrayContaining([
      ...['while queued', 'while running', 'while paused', 'at write', 'at written', 'at call'],
      ...['at return', 'at report', 'at key', 'at priority', 'at input', 'at output'],
    ]),
  );
});
