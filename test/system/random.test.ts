import { expect, it } from 'vitest';
import { createCounters } from '../../src/system/counters.ts';
import { noFaults } from '../../src/system/faults.ts';
import { systemRandom } from '../../src/system/random.ts';

const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex');

it('`systemRandom` returns fresh bytes of any length, below and above the size of its pool', () => {
  const drawn = new Set<string>();
  for (let i = 0; i < 1_000; i += 1) drawn.add(hex(systemRandom.bytes(32)));
  expect(drawn.size).toBe(1_000);
  expect([0, 1, 4_096, 4_097].map((length) => systemRandom.bytes(length).length)).toEqual([
    0, 1, 4_096, 4_097,
  ]);
  expect(new Set(systemRandom.bytes(4_096)).size).toBeGreaterThan(200);
});

it('`systemRandom` returns bytes that the caller may keep and mutate', () => {
  const first = systemRandom.bytes(16);
  const before = hex(first);
  systemRandom.bytes(16).fill(0);
  expect(hex(first)).toBe(before);
});

it('`systemRandom` returns floats between zero and one', () => {
  const floats = Array.from({ length: 1_000 }, () => systemRandom.float());
  expect(floats.every((x) => x >= 0 && x < 1)).toBe(true);
});

it('a counter starts at zero, and can be raised or lowered by any amount', () => {
  const counters = createCounters();
  counters.add('processes');
  counters.add('processes', 5);
  counters.add('processes', -2);
  expect([counters.get('processes'), counters.get('bytes.in')]).toEqual([4, 0]);
});

it('`noFaults`, which is used outside of simulations, injects no fault', () => {
  expect(noFaults.strikes('dial')).toBe(false);
});
