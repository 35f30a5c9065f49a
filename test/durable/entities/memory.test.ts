/** The memory use of a node is proportional to its work in progress. */
import { expect, onTestFinished, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { reply } from '../../../src/machine.ts';
import { InventoryReader } from '../../../src/operations/inventory/reader.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { keysUpTo, startJobs } from './jobs.ts';

/** Entities that are idle in the state `failed`, where they still accept events. */
async function startIdle(entityCacheBytes: number) {
  const declined = Object.assign(new Error('declined'), { retryable: false });
  const site = await startJobs(() => Promise.reject(declined), { config: { entityCacheBytes } });
  /** Whether the entity has to be loaded for an event. */
  const isEvicted = async (key: string) => {
    site.statements.length = 0;
    await site.sim.settle(site.jobs().get(key).ask({ type: 'ping' }));
    return site.statements.includes(`read ${key}`);
  };
  return { ...site, isEvicted };
}

test('a finished entity leaves memory at once, and an idle one stays', async () => {
  const { sim, create, jobs } = await startJobs(({ input }) => {
    if (input === 'idle') throw Object.assign(new Error('declined'), { retryable: false });
  });
  await create('idle', 'finished');
  await sim.advance(100);
  const inventory = new InventoryReader(sim.node('n1').cluster);
  const loaded = async (key: string) => (await sim.settle(inventory.find(key)))[0]?.isAwake;
  expect([await loaded('idle'), await loaded('finished')]).toEqual([true, false]);
  expect(await sim.settle(jobs().get('finished').snapshot())).toMatchObject({ status: 'done' });
});

test('beyond entityCacheBytes the least recently used idle entities are evicted', async () => {
  const { sim, create, isEvicted } = await startIdle(50_000);
  for (const key of ['a', 'b', 'c']) await create(key);
  await sim.advance(100);
  expect(await isEvicted('a')).toBe(false);
  await create('d');
  await sim.advance(100);
  expect([await isEvicted('a'), await isEvicted('c'), await isEvicted('b')]).toEqual([
    false,
    false,
    true,
  ]);
});

test('a tiny `entityCacheBytes` does not hold back work, and an evicted entity still retries its step on time', async () => {
  const { sim, attempts, create, jobs } = await startJobs(
    ({ attempt, takes }) => (attempt === 1 ? Promise.reject(new Error('503')) : takes(1_000)),
    { config: { entityCacheBytes: 1 } },
  );
  await create(...keysUpTo(20));
  await sim.advance(2_200);
  expect([attempts.length, await sim.settle(jobs().count({ in: 'done' }))]).toEqual([40, 20]);
});

test('the stored replies for callers that have crashed expire, so the record of a sleeping entity does not grow', async () => {
  const machine = createMachine({ on: { get: { actions: reply(() => 'x'.repeat(1_000)) } } });
  const carts = defineKind({ name: 'carts', machine, input: () => undefined, idleMs: 10 });
  const sim = createSimulation({
    nodes: 2,
    onStart: ({ name, cluster }) =>
      void (name === 'n1' ? entities(cluster, carts) : entities(cluster, { name: 'carts' })),
  });
  onTestFinished(() => sim.dispose());
  const sizes: number[] = [];
  const open = sim.store.open.bind(sim.store);
  sim.store.open = async (...args) => {
    const session = await open(...args);
    const write = session.write.bind(session);
    session.write = (request) => {
      sizes.push(Math.floor((request.body?.length ?? 0) / 1_000));
      return write(request);
    };
    return session;
  };
  sim.start('n1');
  for (let caller = 0; caller < 3; caller += 1) {
    sim.start('n2');
    await sim.advance(2_000);
    await sim.settle(
      entities(sim.node('n2').cluster, { name: 'carts' }).get('a').ask({ type: 'get' }),
    );
    sim.kill('n2');
    await sim.advance(35_000);
  }
  expect(sizes).toEqual([1, 1, 1]);
});
