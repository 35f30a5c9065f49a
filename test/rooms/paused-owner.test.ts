/** A node pauses after it has released shards, while their rooms still wait for a promise. */
import { expect, test } from 'vitest';
import { createMachine, fromPromise } from 'xstate';
import { type Rooms, rooms } from '../../src/rooms/index.ts';
import { createSimulation } from '../../src/testing/index.ts';
import { latency } from '../support/counting-cluster.ts';

const KEYS = Array.from({ length: 40 }, (_, at) => `k${at}`);

test.for([6_000, 9_000])('busy rooms move after their node has paused for %i ms', async (ms) => {
  const handles = new Map<string, Rooms>();
  const sim = createSimulation({
    seed: 1,
    nodes: [{ name: 'old' }, { name: 'new', seeds: ['old'] }],
    network: latency(10),
    onStart: ({ name, cluster, clock }) => {
      const src = fromPromise(() => new Promise<void>((done) => clock.setTimeout(done, 1_000)));
      const machine = createMachine({ invoke: { id: 'work', src } });
      handles.set(name, rooms(cluster, { name: 'r', machine }));
    },
  });
  sim.start('old');
  await sim.advance(8_000);
  await sim.settle(Promise.all(KEYS.map((key) => handles.get('old')?.create(key, undefined))));
  sim.start('new');
  await sim.until(() => sim.node('new').status === 'running');
  await sim.advance(300);
  sim.freeze('old');
  await sim.advance(ms);
  sim.thaw('old');
  await sim.advance(35_000);
  const snapshots = KEYS.map((key) => handles.get('new')?.get(key).snapshot());
  expect((await sim.settle(Promise.all(snapshots))).filter(Boolean)).toHaveLength(40);
});
