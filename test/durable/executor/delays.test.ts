import { expect, test } from 'vitest';
import { Delays } from '../../../src/durable/executor/delays.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';

/** Returns the clock of a process that the system suspends for `pauseMs` after its first reading. */
function pausedOnce(clock, pauseMs) {
  let hasPaused = false;
  const read = (name) => () => {
    const time = clock[name]() + (hasPaused ? pauseMs : 0);
    hasPaused = true;
    return time;
  };
  return {
    now: read('now'),
    wallNow: read('wallNow'),
    setTimeout: (fire, delayMs) => clock.setTimeout(fire, delayMs),
    clearTimeout: (timer) => clock.clearTimeout(timer),
  };
}

test('a restored delay does not fire early if the process pauses while it reads its clocks', async () => {
  const base = new TestClock();
  const due = base.wallNow() + 100;
  const clock = pausedOnce(base, 5);
  const lateness = [];
  const delays = new Delays(clock, () => lateness.push(clock.wallNow() - due));

  delays.restore([{ id: 'remind', from: {}, to: {}, event: { type: 'remind' }, due }]);
  await base.advance(200);

  expect(lateness).toEqual([5]);
});
