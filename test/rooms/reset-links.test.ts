/** Rooms outlast a broken link for two seconds, at any moment of a move. */
// @module-tag slow
import { expect, test } from 'vitest';
import { rooms } from '../../src/rooms/index.ts';
import { forAll, KEYS } from '../sharding/rooms.ts';
import { counter, site } from './site.ts';

const machine = counter();
/** With this backoff, only the dials of the moves restore a link in time. */
const config = { reconnectBaseDelayMs: 600_000, reconnectMaxDelayMs: 600_000 };
/** One moment between each two messages of a move. */
const MOMENTS = [5, 15, 25, 35, 45, 55, 65];

async function filled() {
  const network = { latencyMs: { min: 10, max: 10 } };
  const all = await site({ machine, input: () => ({}) }, { config, network });
  const { sim, lots, outcome } = all;
  const addToAll = (caller = lots, timeoutMs = 10_000) =>
    outcome(Promise.all(KEYS.map((key) => caller.get(key).ask({ type: 'add' }, { timeoutMs }))));
  await addToAll();
  const resetIn = (ms: number) => sim.clock.setTimeout(() => sim.resetLinks('a', 'b'), ms);
  return { ...all, addToAll, resetIn };
}

test.each(MOMENTS)('a reset %i ms into a join loses no room', async (ms) => {
  const { sim, start, resetIn, addToAll, warnings } = await filled();
  await start('b');
  resetIn(ms);
  const own = rooms(sim.node('b').cluster, { name: 'lots', machine, input: () => ({}) });
  await sim.advance(ms + 1);
  expect(await addToAll(own)).toEqual(forAll(2));
  await sim.advance(6_000);
  expect([await addToAll(), warnings]).toEqual([forAll(3), []]);
});

test.each([-1, ...MOMENTS])('a reset %i ms into a stop loses no room', async (ms) => {
  const { sim, join, stop, resetIn, addToAll, warnings } = await filled();
  await join('b');
  resetIn(ms + 1);
  await sim.advance(1);
  await stop('a');
  expect([await addToAll(), warnings]).toEqual([forAll(2), []]);
});

test.for([
  { downMs: 1_800, counts: [2] },
  { downMs: 2_100, counts: [1, 2] },
])('a link that is down for $downMs ms gives the counts $counts', async ({ downMs, counts }) => {
  const { sim, join, addToAll } = await filled();
  const own = await join('b');
  sim.freeze('a');
  sim.resetLinks('a', 'b');
  sim.clock.setTimeout(() => sim.thaw(), downMs);
  await sim.advance(1);
  expect(new Set((await addToAll(own)) as number[])).toEqual(new Set(counts));
});

test('a call with a short timeout starts no second room', async () => {
  const { sim, join, addToAll, warnings } = await filled();
  const own = await join('b');
  sim.resetLinks('a', 'b');
  await sim.advance(1);
  expect(await addToAll(own, 20)).toBe('timeout, maybe');
  await sim.advance(3_000);
  expect(warnings).toEqual([]);
});
