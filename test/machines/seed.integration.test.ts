import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { EVENTS, startSeed } from './seed.fixtures.ts';

const TIMERS: Record<string, { readonly min: number; readonly max: number }> = {
  dialing: { min: 0, max: 0 },
  waiting: { min: 1, max: 1 },
  held: { min: 0, max: 1 },
  itself: { min: 1, max: 1 },
};

describe('the statechart for a seed address, after any random sequence of events,', () => {
  const event = fc.constantFrom(...Object.values(EVENTS).map(({ type }) => type));
  const wait = fc.constantFrom(1, 100, 8_000);
  const steps = fc.array(fc.oneof(event, wait), { maxLength: 40, size: 'max' });

  it('has at most one dial attempt open, has only the timers of its state, and can still connect', async () => {
    await fc.assert(
      fc.property(steps, (steps) => {
        const test = startSeed();
        for (const step of steps) {
          if (typeof step === 'number') test.clock.advance(step);
          else test.send(step);
          expect(test.rounds.open).toBe(test.state() === 'dialing' ? 1 : 0);
          // `held` has one timer until the seed has been connected for a whole heartbeat timeout.
          const { min, max } = TIMERS[test.state()] ?? { min: 0, max: 0 };
          expect(test.clock.pending).toBeGreaterThanOrEqual(min);
          expect(test.clock.pending).toBeLessThanOrEqual(max);
        }
        // After the loss of its node the seed starts a round by itself, and a successful round
        // leads back to `held`.
        test.send('lost');
        test.clock.advance(Math.max(8_000, test.context().delayMs));
        expect(test.state()).toBe('dialing');
        test.send('round.met');
        expect(test.state()).toBe('held');
        expect(test.errors).toEqual([]);

        test.seed.stop();
        expect([test.clock.pending, test.rounds.open]).toEqual([0, 0]);
      }),
    );
  });
});
