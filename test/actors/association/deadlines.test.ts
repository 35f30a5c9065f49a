import { expect, test } from 'vitest';
import { Deadlines } from '../../../src/actors/association/deadlines.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';

/**
 * A clock whose `afterPoll` callbacks, which normally follow the I/O phase of the event loop, run
 * only when the test calls `read`.
 */
class UnreadClock extends TestClock {
  readonly #polled: (() => void)[] = [];

  override afterPoll(run: () => void): void {
    this.#polled.push(run);
  }

  read(): void {
    for (const run of this.#polled.splice(0)) run();
  }
}

function startDeadlines() {
  const clock = new UnreadClock();
  const sweeps: number[] = [];
  const deadlines = new Deadlines(clock, (now) => {
    sweeps.push(now);
    return Number.POSITIVE_INFINITY;
  });
  return { clock, sweeps, deadlines };
}

test('an ask does not time out before pending input has been read', () => {
  const { clock, sweeps, deadlines } = startDeadlines();
  deadlines.expect(clock.now() + 100);
  clock.advance(100);
  expect(sweeps).toEqual([]);
  clock.read();
  expect(sweeps).toEqual([100]);
});

test('no ask times out after the node has stopped, even one that is due at that moment', () => {
  const { clock, sweeps, deadlines } = startDeadlines();
  deadlines.expect(clock.now() + 100);
  clock.advance(100);
  deadlines.stop();
  clock.read();
  expect(sweeps).toEqual([]);
});
