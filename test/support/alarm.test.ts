import { expect, test, vi } from 'vitest';
import { Alarm } from '../../src/support/alarm.ts';
import { TestClock } from '../../src/testing/index.ts';

test('an alarm sets one timer for a deadline that is repeated while time passes', () => {
  const clock = new TestClock();
  let reads = 0;
  vi.spyOn(clock, 'now').mockImplementation(() => ++reads);
  const timers = vi.spyOn(clock, 'setTimeout');
  const alarm = new Alarm(clock, () => {});
  for (let calls = 0; calls < 10; calls += 1) alarm.setWithin(1_000 - clock.now());
  expect(timers).toHaveBeenCalledTimes(1);
});
