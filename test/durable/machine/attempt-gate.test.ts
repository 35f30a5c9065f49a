import { expect, test } from 'vitest';
import { AttemptGate } from '../../../src/durable/machine/attempt-gate.ts';

function gateAt() {
  const time = { now: 0 };
  const clock = { now: () => time.now, setTimeout: () => null, clearTimeout: () => {} };
  return { time, gate: new AttemptGate(clock) };
}

test('a draining `AttemptGate` admits any attempt as long as one that began before the drain is running', () => {
  const { gate } = gateAt();
  const leave = gate.enter(1_000);
  gate.drain();
  expect(gate.admits(60_000)).toBe(true);
  leave();
  expect([gate.admits(1), gate.isBusy]).toEqual([false, false]);
});

test('once the attempts from before the drain have ended, a gate admits only attempts that would time out before one that is running', () => {
  const { time, gate } = gateAt();
  gate.drain();
  gate.enter(10_000);
  time.now = 4_000;
  expect([5_999, 6_000, 10_000].map((ms) => gate.admits(ms))).toEqual([true, false, false]);
});

test('a closed gate admits nothing, and a drain does not reopen it', () => {
  const { gate } = gateAt();
  gate.enter(10_000);
  gate.close();
  gate.drain();
  expect(gate.admits(1)).toBe(false);
});

test('reopening resumes the attempts that still wait, in their order', () => {
  const { gate } = gateAt();
  const resumed: string[] = [];
  const [a, b, c] = [() => resumed.push('a'), () => resumed.push('b'), () => resumed.push('c')];
  gate.close();
  for (const resume of [a, b, c]) gate.wait(resume);
  gate.stopWaiting(b);
  gate.open();
  gate.open();
  expect(resumed).toEqual(['a', 'c']);
});
