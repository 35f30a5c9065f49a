/** The only node with rooms stops as soon as its successor is running, as in a rolling deploy. */
import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { type Rooms, rooms } from '../../src/rooms/index.ts';
import { createSimulation } from '../../src/testing/index.ts';
import { latency, msUntilTerminate } from '../support/counting-cluster.ts';

/** Resolves once `old` has one room of each kind, and `new` is running. */
async function deploy({ kinds = 1, latencyMs = 300, isServed = true }) {
  const handles = new Map<string, Rooms[]>();
  const sim = createSimulation({
    seed: 1,
    nodes: [{ name: 'old' }, { name: 'new', seeds: ['old'] }],
    network: latency(latencyMs),
  });
  const start = async (name: string, length: number) => {
    sim.start(name);
    await sim.until(() => sim.node(name).status === 'running');
    const { cluster } = sim.node(name);
    const serve = (at: number) => rooms(cluster, { name: `k${at}`, machine: createMachine({}) });
    handles.set(
      name,
      Array.from({ length }, (_, at) => serve(at)),
    );
  };
  const each = <T>(name: string, call: (kind: Rooms) => Promise<T>) =>
    sim.settle(Promise.all(handles.get(name)?.map(call) ?? []));
  await start('old', kinds);
  await sim.advance(3_000);
  await each('old', (kind) => kind.create('key', undefined));
  await start('new', isServed ? kinds : 0);
  return {
    sim,
    /** Resolves to the duration of the stop. */
    stop: async (meanwhile?: () => Promise<void>) => {
      const since = sim.clock.now();
      const stopped = sim.node('old').cluster.stop();
      await meanwhile?.();
      await sim.settle(stopped);
      return sim.clock.now() - since;
    },
    kept: async () =>
      (await each('new', (kind) => kind.get('key').snapshot())).filter(Boolean).length,
  };
}

test.for([2_500, 5_500])(
  'a room moves although the successor pauses for %i ms before it has announced that it serves rooms',
  async (pauseMs) => {
    const { sim, stop, kept } = await deploy({ latencyMs: 40 });
    await stop(async () => {
      sim.freeze('new');
      await sim.advance(pauseMs);
      sim.thaw('new');
    });
    expect(await kept()).toBe(1);
  },
);

test('the rooms of twelve kinds move, although a round trip for each kind would outlast the stop', async () => {
  const { stop, kept } = await deploy({ kinds: 12 });
  await stop();
  expect(await kept()).toBe(12);
});

test('a frozen peer delays the stop by at most 9 s', async () => {
  const { sim, stop } = await deploy({ isServed: false });
  expect(await stop(async () => sim.freeze('new'))).toBeLessThanOrEqual(9_000);
});

test('a frozen peer that serves no rooms leaves 4 s of the stop to the `terminate` hooks', async () => {
  const { sim, stop } = await deploy({ isServed: false });
  sim.freeze('new');
  expect(await msUntilTerminate(sim, 'old', stop)).toBeLessThan(3_000);
});

test('a peer that serves no rooms delays the stop by less than a second', async () => {
  const { stop } = await deploy({ latencyMs: 1, isServed: false });
  expect(await stop()).toBeLessThan(1_000);
});
