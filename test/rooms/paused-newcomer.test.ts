/** A node pauses right after it has joined, so it has no rooms. Then a healthy node joins. */
import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { type Rooms, rooms } from '../../src/rooms/index.ts';
import { createSimulation } from '../../src/testing/index.ts';
import { latency } from '../support/counting-cluster.ts';

const KEYS = Array.from({ length: 60 }, (_, at) => `k${at}`);

/** Resolves half a second after `new` has started. `old` has created all rooms. */
async function deploy(pauseMs: number) {
  const handles = new Map<string, Rooms>();
  const sim = createSimulation({
    seed: 1,
    nodes: [{ name: 'old' }, { name: 'paused', seeds: ['old'] }, { name: 'new', seeds: ['old'] }],
    network: latency(10),
    onStart: ({ name, cluster }) =>
      void handles.set(name, rooms(cluster, { name: 'r', machine: createMachine({}) })),
  });
  sim.start('old');
  await sim.advance(8_000);
  await sim.settle(Promise.all(KEYS.map((key) => handles.get('old')?.create(key, undefined))));
  sim.start('paused');
  await sim.until(() => sim.node('paused').status === 'running');
  await sim.advance(25);
  sim.freeze('paused');
  sim.clock.setTimeout(() => sim.thaw('paused'), pauseMs);
  await sim.advance(200);
  sim.start('new');
  await sim.advance(500);
  /** Counts the rooms that exist and answer in time. */
  const found = async () => {
    const snapshots = KEYS.map((key) => handles.get('new')?.get(key).snapshot());
    const results = await sim.settle(Promise.allSettled(snapshots));
    return results.filter((result) => result.status === 'fulfilled' && result.value).length;
  };
  return { sim, found };
}

test('a node that stops keeps its rooms through a pause of 10 s of a newcomer', async () => {
  const { sim, found } = await deploy(10_000);
  await sim.settle(sim.node('old').cluster.stop());
  await sim.advance(25_000);
  expect(await found()).toBe(60);
});

test('the rooms of the healthy nodes answer in time while a newcomer is paused', async () => {
  const { found } = await deploy(14_000);
  // The other 26 rooms wait, because their shards were assigned to the paused node.
  expect(await found()).toBe(34);
});
