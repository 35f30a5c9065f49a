/** Rooms wait for evidence, and so are neither lost nor forked on slow links or beside a pause. */
import { expect, test } from 'vitest';
import { countingCluster, latency } from '../support/counting-cluster.ts';

const hasRooms = true;

test.for(['a', 'b'])('a pause of %s for 5.5 s during the stop of a loses no room', async (name) => {
  const { sim, stop, pause, addToRooms, losses } = await countingCluster({ hasRooms });
  await stop('a', async () => {
    if (name === 'a') await sim.advance(1);
    await pause(name, 5_500);
  });
  expect([await addToRooms('c'), losses]).toEqual([[2], []]);
});

test('a reset of all links of a node forks no room, although the next handshake takes over 2 s', async () => {
  const { sim, addToRooms, losses } = await countingCluster({ hasRooms, latencyMs: 350 });
  sim.resetLinks('c', ['a', 'b']);
  await sim.advance(10);
  expect([await addToRooms('a'), losses]).toEqual([[2], []]);
});

test.for([125, 175, 225, 275])(
  'no room forks if a node pauses for 2.5 s, %i ms after a reset of all its links',
  async (ms) => {
    const { sim, addToRooms, losses } = await countingCluster({ hasRooms, latencyMs: 50 });
    sim.resetLinks('c', ['a', 'b']);
    await sim.advance(ms);
    sim.freeze('c');
    sim.clock.setTimeout(() => sim.thaw('c'), 2_500);
    expect([await addToRooms('a'), losses]).toEqual([[2], []]);
  },
);

test('the rooms of a node that never completes its dial start again within 6 s', async () => {
  const { sim, addToRooms } = await countingCluster({ hasRooms, latencyMs: 50 });
  const since = sim.clock.now();
  sim.resetLinks('c', ['a', 'b']);
  await sim.advance(225);
  sim.freeze('c');
  expect(await addToRooms('a')).toEqual([1, 2]);
  expect(sim.clock.now() - since).toBeLessThan(6_000);
});

test('the only seed forks no room when it restarts two minutes after a crash', async () => {
  const { sim, kill, addToRooms, starts } = await countingCluster({ hasRooms });
  await sim.advance(16_000);
  kill('a');
  await sim.advance(120_000);
  expect(await addToRooms('b')).toEqual([1, 2]);
  sim.start('a');
  await sim.advance(10);
  expect([await addToRooms('a'), starts]).toEqual([
    [2, 3],
    ['a', 'b'],
  ]);
});

test('the only seed forks no room when it restarts together with another node', async () => {
  const { sim, stop, addToRooms, starts } = await countingCluster({ hasRooms });
  await stop('a');
  await stop('b');
  await sim.advance(20_000);
  sim.start(['a', 'b']);
  await sim.advance(10);
  expect([await addToRooms('a'), starts]).toEqual([[2], ['a', 'b', 'c']]);
});

test.for([1, 2, 3])(
  'the only seed forks no room when the handshake that finds it outlasts 2 s, with seed %i',
  async (seed) => {
    const options = { seed, hasRooms, names: ['a', 'b'], latencyMs: 300 };
    const { sim, stop, addToRooms, starts } = await countingCluster(options);
    await stop('a');
    await sim.advance(20_000);
    sim.start('a');
    await sim.advance(10);
    expect([await addToRooms('a'), starts]).toEqual([[2], ['a', 'b']]);
  },
);

test('the only seed forks no room when it blocks for the first seconds of its run', async () => {
  const { sim, stop, pause, addToRooms, starts } = await countingCluster({ hasRooms });
  await stop('a');
  await sim.advance(20_000);
  sim.start('a');
  await sim.advance(1);
  await pause('a', 5_500);
  expect([await addToRooms('a'), starts]).toEqual([[2], ['a', 'b']]);
});

test('a node that joins waits for the rooms of a stopping node that it has not met yet', async () => {
  const options = { hasRooms, later: ['c'], config: { leaveTimeoutMs: 20_000 } };
  const { sim, stop, addToRooms, losses } = await countingCluster(options);
  sim.degrade(latency(300), 'b', 'c');
  sim.freeze('b');
  sim.start('c');
  await sim.advance(6_000);
  sim.thaw('b');
  let counts: unknown;
  await stop('b', async () => {
    counts = await addToRooms('c');
  });
  expect([counts, losses]).toEqual([[2], []]);
});

test('a node that joins does not wait for an unreached stopping node whose rooms have moved', async () => {
  const options = { hasRooms, later: ['c'], config: { leaveTimeoutMs: 30_000 } };
  const { sim, addToRooms } = await countingCluster(options);
  const { cluster } = sim.node('b');
  cluster.waitUntil(new Promise(() => {}));
  void cluster.stop();
  await sim.advance(500);
  sim.cut('b', 'c');
  sim.start('c');
  await sim.advance(6_000);
  const since = sim.clock.now();
  expect(await addToRooms('a')).toEqual([2]);
  expect(sim.clock.now() - since).toBeLessThan(100);
});
