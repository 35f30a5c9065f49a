import { describe, expect, it } from 'vitest';
import { fullPace, lagMs, paced } from '../../src/membership/pace.ts';

const MAX_DIALS = 8;
const paceAfter = (...lags: readonly number[]) =>
  lags.reduce((pace, lagMs) => paced(pace, lagMs, MAX_DIALS), fullPace(MAX_DIALS));

describe('the lag of a handshake', () => {
  it('is the time until the first answer of a peer, minus the round trip', () => {
    expect(lagMs(1, 401, 1)).toBe(400);
    expect(lagMs(2_000, 2_400, 1)).toBe(400);
    expect(lagMs(20, 10, 1)).toBe(0);
  });

  it('excludes the extra round trip of TLS', () => {
    expect(lagMs(600, 1_200, 2)).toBe(0);
  });
});

describe('the number of concurrent dials', () => {
  it('starts at `maxDials`', () => {
    expect(fullPace(MAX_DIALS)).toEqual({ window: 8, turnMs: 500, isSlow: false });
  });

  it('is halved by each handshake that lags by more than half a second', () => {
    expect(paceAfter(501).window).toBe(4);
    expect(paceAfter(501, 2_000).window).toBe(2);
    expect(paceAfter(500).window).toBe(8);
  });

  it('never falls below one', () => {
    expect(paceAfter(900, 900, 900, 900, 900, 900).window).toBe(1);
  });

  it('stops counting a dial after twice the lag of the last handshake, and at least 500 ms', () => {
    expect(paceAfter(400).turnMs).toBe(800);
    expect(paceAfter(400, 100).turnMs).toBe(500);
  });

  it('stops counting a hanging dial after at most one second', () => {
    expect(paceAfter(2_900).turnMs).toBe(1_000);
  });

  it('rises by one after a full window of quick handshakes', () => {
    expect(paceAfter(501, 501, 0, 0).window).toBe(2.9);
    expect(paceAfter(501, 501, 0, 0, 0).window).toBeGreaterThan(3);
  });

  it('rises to the maximum, not above it', () => {
    expect(paceAfter(600, ...Array.from({ length: 100 }, () => 10)).window).toBe(8);
  });
});
