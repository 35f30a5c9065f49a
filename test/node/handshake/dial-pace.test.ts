import { describe, expect, it } from 'vitest';
import { DialPace } from '../../../src/node/handshake/dial-pace.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';

/** The pace after handshakes with these lags, one after the other. */
function paceAfter(...lags: readonly number[]) {
  const clock = new TestClock();
  const pace = new DialPace(clock.node(), 8);
  for (const lag of lags) pace.note(lag);
  return { clock, pace };
}

describe('the rate at which a node dials', () => {
  it('slows down after a handshake whose first answer came late', () => {
    expect(paceAfter(400).pace.now).toEqual({ window: 8, turnMs: 800, isSlow: false });
    expect(paceAfter(800).pace.now).toEqual({ window: 4, turnMs: 1_000, isSlow: true });
  });

  it('loses its `isSlow` mark after one quick handshake, although its concurrency is still reduced', () => {
    expect(paceAfter(900, 1).pace.now).toMatchObject({ window: 4.25, isSlow: false });
  });

  it('resets after ten seconds without a handshake', () => {
    const { clock, pace } = paceAfter(800);
    clock.advance(10_000);
    expect(pace.now.window).toBe(4);
    clock.advance(1);
    expect(pace.now).toEqual({ window: 8, turnMs: 500, isSlow: false });
  });
});
