import { test } from 'vitest';
import { comparePaths } from './random-jobs.ts';

test.each([1, 2, 3])(
  'a few random jobs have the same writes, calls and reports with and without actors: seed %i',
  (seed) => comparePaths(seed, 15),
);
