import { expect, test } from 'vitest';
import { entities } from '../../../src/durable/index.ts';
import { counters } from './counters.ts';
import { clusterSecret, withoutNetwork } from './store-links.fixtures.ts';

const KEYS = [...'abcdefgh'];

test('nodes that TCP cannot connect link through the store, and switch to TCP without a `nodeDown` once it works', async () => {
  const { sim, downs, storeLinks, peers } = await withoutNetwork();
  expect(storeLinks()).toEqual([2, 2, 2]);
  sim.restore();
  await sim.advance(8_000);
  expect([storeLinks(), peers(), downs]).toEqual([[0, 0, 0], [2, 2, 2], []]);
});

test("links: 'store' never moves to TCP, and a stopping node says goodbye", async () => {
  const { sim, downs, storeLinks } = await withoutNetwork({
    config: { links: 'store', clusterSecret },
  });
  sim.restore();
  await sim.advance(8_000);
  expect(storeLinks()).toEqual([2, 2, 2]);
  sim.stop('n3');
  await sim.advance(500);
  expect(sim.node('n3').status).toBe('stopped');
  expect(downs).toEqual(['graceful_shutdown', 'graceful_shutdown']);
});

test('nodes link through a store whose round trip takes 500 ms', async () => {
  const { sim, storeLinks } = await withoutNetwork({
    store: { latencyMs: { min: 250, max: 250 } },
  });
  await sim.advance(20_000);
  expect(storeLinks()).toEqual([2, 2, 2]);
});

test('after a long outage of the store, nodes link again and none is isolated', async () => {
  const { sim, warnings, storeLinks } = await withoutNetwork();
  sim.store.restart({ downMs: 90_000 });
  await sim.advance(89_000);
  expect(storeLinks()).toEqual([0, 0, 0]);
  await sim.advance(5_000);
  expect(storeLinks()).toEqual([2, 2, 2]);
  expect(warnings.filter((code) => code === 'CHARTMESH_STORE_LINKS')).toHaveLength(3);
  expect(warnings).not.toContain('CHARTMESH_APART');
});

test.for([1, 2, 3])(
  'over links through the store, each ask runs exactly once although the store loses and delays statements (seed %i)',
  async (seed) => {
    const { sim, clusters } = await withoutNetwork({ seed });
    const kinds = clusters.map((cluster) => entities(cluster, counters));
    await sim.advance(3_000);
    sim.store.degrade({ lostReplies: 0.01, lostRequests: 0.005, lateRequests: 0.005 });
    const counts: number[][] = KEYS.map(() => []);
    for (let round = 0; round < 12; round += 1) {
      if (round === 6) sim.store.restart({ downMs: 1_000 });
      const asks = KEYS.map(async (key, at) => {
        const counter = kinds[round % 3]?.get(key);
        counts[at]?.push(Number(await counter?.ask({ type: 'add' }, { timeoutMs: 50_000 })));
      });
      await sim.settle(Promise.all(asks));
    }
    expect(counts).toEqual(KEYS.map(() => [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12]));
  },
);
