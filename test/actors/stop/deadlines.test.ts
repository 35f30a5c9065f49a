import { expect, test } from 'vitest';
import { type StopFacts, stopDeadlines } from '../../../src/actors/stop/deadlines.ts';

const DEFAULTS = { limitMs: 7_000, lateMs: 0, hasHooks: false };

// biome-ignore format: the rows are a table
const CASES: [string, Partial<StopFacts>, number[]][] = [
  //                                               newWork limit   hooks   end
  ['the defaults', {},                             [2_000,  7_000,  8_000,  9_000]],
  ['a `terminate`', { hasHooks: true },            [2_000,  7_000,  8_500,  9_000]],
  ['hooks that begin early', { lateMs: 900 },      [2_000,  7_000,  8_000,  9_000]],
  ['a hand-over of 15 s', { lateMs: 15_000 },      [2_000,  15_000, 16_000, 17_000]],
  ['a long limit', { limitMs: 25_000 },            [20_000, 25_000, 26_000, 27_000]],
  ['a short limit', { limitMs: 1_000 },            [250,    1_000,  1_500,  2_000]],
  ['a limit of 0', { limitMs: 0 },                 [0,      0,      0,      0]],
];

test.for(CASES)('the deadlines of a stop with %s', ([, facts, expected]) => {
  expect(Object.values(stopDeadlines({ ...DEFAULTS, ...facts }))).toEqual(expected);
});
