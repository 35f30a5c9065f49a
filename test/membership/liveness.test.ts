import { describe, expect, it, test } from 'vitest';
import {
  challengeTimeoutMs,
  isPause,
  isPlainlyFresh,
  judge,
  nextBeatMs,
  overAfterMs,
  suspectAfterMs,
  sweepTickMs,
} from '../../src/membership/liveness.ts';

test.each([
  [5_000, 15_000, 6_000],
  [1_000, 2_000, 1_200],
  [900, 900, 600],
  [100, 300, 120],
])(
  'with a heartbeat interval of %d ms and a timeout of %d ms, a silent peer is suspect after %d ms',
  (intervalMs, limitMs, expected) => {
    expect(suspectAfterMs(intervalMs, limitMs)).toBe(expected);
  },
);

test.each([
  [100, 20],
  [200, 20],
  [1_000, 100],
  [2_500, 250],
  [60_000, 250],
])('with a heartbeat interval of %d ms, peers are checked every %d ms', (intervalMs, expected) => {
  expect(sweepTickMs(intervalMs)).toBe(expected);
});

test.each([
  [0, 5_000],
  [1, 4_999],
  [12_499.5, 2_500.5],
  [15_000, 5_000],
])(
  'heartbeats are aligned to the uptime of the host: at an uptime of %d ms, the next one is due in %d ms',
  (machineMs, expected) => {
    expect(nextBeatMs(machineMs, 5_000)).toBe(expected);
  },
);

test.each([
  [100, 100, false],
  [101, 100, true],
  [1_250, 5_000, false],
  [1_251, 5_000, true],
])(
  'a timer that is %d ms late, at a heartbeat interval of %d ms, counts as a process pause: %s',
  (lagMs, intervalMs, expected) => {
    expect(isPause(lagMs, intervalMs)).toBe(expected);
  },
);

test.each([
  [15_000, 1_000],
  [2_000, 1_000],
  [300, 150],
])(
  'with a heartbeat timeout of %d ms, an existing session must answer a liveness check within %d ms',
  (limitMs, expected) => {
    expect(challengeTimeoutMs(limitMs)).toBe(expected);
  },
);

const NO_PAUSES = { longestMs: 0, sumMs: 0 };
const HEALTHY = { intervalMs: 5_000, limitMs: 15_000, score: 0 };

test.each([
  [0, 'fresh'],
  [5_999.9, 'fresh'],
  [6_000, 'suspect'],
  [9_999.9, 'suspect'],
  [10_000, 'doubtful'],
  [14_999.9, 'doubtful'],
  [15_000, 'over'],
  [99_999, 'over'],
] as const)(
  'with a heartbeat timeout of 15 s, a peer that has been silent for %d ms is judged `%s`',
  (silenceMs, expected) => {
    expect(judge({ silenceMs, pauses: NO_PAUSES, reverseSilenceMs: 0 }, HEALTHY)).toBe(expected);
  },
);

test.each([
  // [sum, longest, score, over after]
  [0, 0, 0, 15_000],
  [0, 0, 1, 18_750],
  [0, 0, 8, 45_000],
  [4_000, 4_000, 0, 19_000],
  [4_000, 4_000, 4, 34_000],
  [40_000, 1_000, 0, 45_000],
  [40_000, 1_000, 8, 45_000],
  // One pause counts in full, because the whole host may have been suspended.
  [100_000, 100_000, 0, 115_000],
])(
  'after local pauses of %d ms in total (longest: %d ms), at health score %d, a heartbeat timeout of 15 s becomes %d ms',
  (sumMs, longestMs, score, expected) => {
    expect(overAfterMs(15_000, { sumMs, longestMs }, score)).toBe(expected);
  },
);

describe('a peer that reports that it receives nothing from this node', () => {
  const judged = (reverseSilenceMs: number, silenceMs: number, intervalMs = 5_000) =>
    judge({ silenceMs, pauses: NO_PAUSES, reverseSilenceMs }, { ...HEALTHY, intervalMs });

  it('is judged `doubtful` although its own heartbeats still arrive', () => {
    expect(judged(5_999, 0)).toBe('fresh');
    expect(judged(6_000, 0)).toBe('doubtful');
  });

  it('is judged `over` once it also misses a heartbeat and its own timeout for this node has passed', () => {
    expect(judged(9_000, 5_999)).toBe('doubtful');
    expect(judged(9_000, 6_000)).toBe('over');
    expect(judged(8_999, 6_000)).toBe('doubtful');
  });

  it('stays `doubtful` if its silence began too early for it to have timed out this node', () => {
    expect(judged(6_500, 8_500)).toBe('doubtful');
    expect(judged(8_999, 14_999)).toBe('doubtful');
    expect(judged(8_999, 15_000)).toBe('over');
  });

  it('is not judged `over` for silence that a pause of this process has caused', () => {
    const pauses = { longestMs: 4_000, sumMs: 4_000 };
    expect(judge({ silenceMs: 6_000, pauses, reverseSilenceMs: 9_000 }, HEALTHY)).toBe('doubtful');
  });

  it('stays `doubtful` with `heartbeatMissThreshold: 1`, where the timeout is shorter than a missed heartbeat', () => {
    expect(
      judge(
        { silenceMs: 900, pauses: NO_PAUSES, reverseSilenceMs: 950 },
        { intervalMs: 1_000, limitMs: 1_000, score: 0 },
      ),
    ).toBe('doubtful');
  });
});

it('the shortcut `isPlainlyFresh` is true only where the full check `judge` returns `fresh`', () => {
  const rhythm = { heartbeatIntervalMs: 1_000, silenceLimitMs: 3_000 };
  const tolerance = { intervalMs: 1_000, limitMs: 3_000 };
  const grid = [0, 1, 599, 600, 1_199, 1_200, 1_999, 2_000, 2_999, 3_000, 9_000];
  let fresh = 0;
  for (const silenceMs of grid) {
    for (const reverseSilenceMs of grid) {
      if (!isPlainlyFresh(silenceMs, reverseSilenceMs, rhythm)) continue;
      for (const sumMs of [0, 400, 5_000]) {
        for (const score of [0, 3, 8]) {
          fresh += 1;
          const pauses = { longestMs: sumMs, sumMs };
          const verdict = judge({ silenceMs, pauses, reverseSilenceMs }, { ...tolerance, score });
          expect(verdict).toBe('fresh');
        }
      }
    }
  }
  expect(fresh).toBe(5 * 5 * 3 * 3);
});
