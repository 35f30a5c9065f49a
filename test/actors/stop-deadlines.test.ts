import { expect, test } from 'vitest';
import { type StopFacts, stopDeadlines } from '../../src/actors/stop-deadlines.ts';

const DEFAULTS = { limitMs: 7_000, handOverMs: 0, from: 0, hasHooks: false };

// biome-ignore format: the rows are a table
const CASES: [string, Partial<StopFacts>, number[]][] = [
  //                                                                  attempts refusal openAsks acceptedAsks limit handOver work hooks states end
  ['the defaults', {},                                                 [2_000,  2_000,  7_000,  7_000,  7_000,  7_000,  7_000,  8_000,  8_000,  9_000]],
  ['a `terminate`', { hasHooks: true, refusedAt: 0 },                  [2_000,  2_000,  5_250,  5_250,  7_000,  7_000,  7_000,  8_000,  8_000,  9_000]],
  ['a `terminate` and later asks', { hasHooks: true, refusedAt: 900 }, [2_000,  2_000,  5_250,  5_900,  7_000,  7_000,  7_000,  8_000,  8_000,  9_000]],
  ['asks accepted up to the limit', { refusedAt: 7_000 },              [2_000,  2_000,  7_000,  7_000,  7_000,  7_000,  7_000,  8_000,  8_000,  9_000]],
  ['a backlog of 10 s', { from: 10_000 },                              [12_000, 12_000, 17_000, 17_000, 17_000, 17_000, 17_000, 18_000, 18_000, 19_000]],
  ['a state confirmed early', { confirmedAt: 1_000 },                  [2_000,  2_000,  7_000,  7_000,  7_000,  7_000,  7_000,  8_000,  8_000,  9_000]],
  ['a state confirmed late', { confirmedAt: 9_000 },                   [2_000,  2_000,  7_000,  7_000,  7_000,  7_000,  7_000,  8_000,  14_000, 9_000]],
  ['a long limit', { limitMs: 25_000 },                                [20_000, 20_000, 25_000, 25_000, 25_000, 25_000, 25_000, 26_000, 26_000, 27_000]],
  ['a short limit', { limitMs: 1_000 },                                [250,    250,    1_000,  1_000,  1_000,  1_000,  1_000,  1_500,  1_500,  2_000]],
  ['a limit of 0', { limitMs: 0 },                                     [0,      0,      0,      0,      0,      0,      0,      0,      0,      0]],
  ['an unused `handOverMs`', { handOverMs: 20_000, refusedAt: 50, handedOverAt: 50 },
                                                                       [2_000,  20_000, 7_000,  7_000,  7_000,  22_000, 7_000,  8_000,  8_000,  9_000]],
  ['a hand-over of 10 s', { handOverMs: 20_000, refusedAt: 10_000, handedOverAt: 10_000 },
                                                                       [2_000,  20_000, 7_000,  15_000, 7_000,  22_000, 15_000, 16_000, 16_000, 17_000]],
];

test.for(CASES)('the deadlines of a stop with %s', ([, facts, expected]) => {
  const { awaitedAttempts: _, ...deadlines } = stopDeadlines({ ...DEFAULTS, ...facts });
  expect(Object.values(deadlines)).toEqual(expected);
});

test.for([
  [7_000, 4_200],
  [25_000, 20_000],
])('with a limit of %i ms, attempts that a request may await start for %i ms', ([limitMs, ms]) => {
  expect(stopDeadlines({ ...DEFAULTS, limitMs: Number(limitMs) }).awaitedAttempts).toBe(ms);
});
