/** Which asks a gauge refuses. All have a timeout of a second. */
import { expect, test } from 'vitest';
import { ThreadGauge } from '../../src/load/thread-gauge.ts';

/** An ask that has waited for this long behind other work. */
const waited = (gauge: ThreadGauge, ms: number) => ({
  readAt: gauge.busyMs - ms,
  timeoutMs: 1_000,
});

/** Lets two asks expire, with 200 ms of work between them. */
function afterMisses(waitedMs: number) {
  const gauge = new ThreadGauge();
  gauge.expired(waited(gauge, waitedMs), 0);
  gauge.worked(200);
  gauge.expired(waited(gauge, waitedMs), 200);
  return gauge;
}

test('after repeated timeouts behind other work, an ask is refused once it has waited for 50 ms', () => {
  const gauge = afterMisses(1_000);
  expect([49, 50].map((ms) => gauge.refuses(waited(gauge, ms), 'a'))).toEqual([false, true]);
});

test('timeouts that were mostly spent waiting for something else cause no refusal', () => {
  const gauge = afterMisses(499);
  expect(gauge.refuses(waited(gauge, 400), 'a')).toBe(false);
});

test('the timeouts that are all found right after one stall cause no refusal', () => {
  const gauge = new ThreadGauge();
  for (const ms of [3_000, 2_000, 1_000]) gauge.expired(waited(gauge, ms), 0);
  expect(gauge.refuses(waited(gauge, 900), 'a')).toBe(false);
});

test('idle time of a tenth of the timeout ends an overload', () => {
  const gauge = afterMisses(1_000);
  gauge.idled(60);
  expect(gauge.missedMs).toBe(1_000);
  gauge.idled(40);
  expect(gauge.refuses(waited(gauge, 900), 'a')).toBe(false);
});

test('the late asks of a quick receiver may use a tenth of the time that other work has taken', () => {
  const gauge = afterMisses(1_000);
  gauge.refuses(waited(gauge, 0), 'quick');
  gauge.worked(0);
  let count = 0;
  for (; count < 100 && !gauge.refuses(waited(gauge, 100), 'quick'); count += 1) gauge.worked(2);
  expect(count).toBe(10);
});

test('a receiver whose actions are slow no longer counts as quick', () => {
  const gauge = afterMisses(1_000);
  gauge.refuses(waited(gauge, 0), 'a');
  gauge.worked(1);
  gauge.workedFor('a', 5);
  expect(gauge.refuses(waited(gauge, 100), 'a')).toBe(true);
});
