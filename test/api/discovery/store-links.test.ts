import { expect, onTestFinished, test } from 'vitest';
import { parseConfig } from '../../../src/api/config/config.ts';
import { entities, memoryStore } from '../../../src/durable/index.ts';
import { createSimulation, type SimulationOptions } from '../../../src/testing/index.ts';
import { counters, storeLinksOf } from './counters.ts';

const clusterSecret = 'the secret of a shop without a network';
const NAMES = ['n1', 'n2', 'n3'];
const KEYS = [...'abcdefgh'];

/** Three nodes between which TCP does not work. */
async function withoutNetwork(options: SimulationOptions = {}) {
  const sim = createSimulation({
    nodes: NAMES.map((name) => ({ name, seeds: [] })),
    config: { links: 'auto', clusterSecret },
    ...options,
  });
  onTestFinished(() => sim.dispose());
  sim.cut(NAMES, NAMES);
  sim.start();
  await sim.advance(4_000);
  const clusters = NAMES.map((name) => sim.node(name).cluster);
  const downs: string[] = [];
  const warnings: string[] = [];
  for (const cluster of clusters) {
    cluster.onNodeDown((_, reason) => downs.push(reason));
    cluster.events$.subscribe((event) => event.type === 'warning' && warnings.push(event.code));
  }
  const storeLinks = () => clusters.map((cluster) => storeLinksOf(cluster).length);
  const peers = () => clusters.map((cluster) => cluster.getConnectedNodeCount());
  return { sim, clusters, downs, warnings, storeLinks, peers };
}

test('nodes that TCP cannot connect link through the store, and switch to TCP without a `nodeDown` once it works', {
  tags: 'slow',
}, async () => {
  const { sim, downs, storeLinks, peers } = await withoutNetwork();
  expect(storeLinks()).toEqual([2, 2, 2]);
  sim.restore();
  await sim.advance(8_000);
  expect([storeLinks(), peers(), downs]).toEqual([[0, 0, 0], [2, 2, 2], []]);
});

test("links: 'store' never moves to TCP, and a stopping node says goodbye", {
  tags: 'slow',
}, async () => {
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

test('nodes link through a store whose round trip takes 500 ms', { tags: 'slow' }, async () => {
  const { sim, storeLinks } = await withoutNetwork({
    store: { latencyMs: { min: 250, max: 250 } },
  });
  await sim.advance(20_000);
  expect(storeLinks()).toEqual([2, 2, 2]);
});

test('a node without the option `links` accepts no link through the store', async () => {
  const { sim, peers } = await withoutNetwork();
  await sim.settle(sim.node('n3').cluster.stop());
  const config = { nodeName: 'n3', host: '10.0.0.3', store: sim.store, clusterSecret };
  await sim.settle(sim.node('n3').cluster.start(config));
  await sim.advance(10_000);
  expect(peers()).toEqual([1, 1, 0]);
});

test('after a long outage of the store, nodes link again and none is isolated', {
  tags: 'slow',
}, async () => {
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
  { tags: 'slow' },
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

test.each([
  [{ links: 'auto', nodeName: 'a', clusterSecret }, "links: 'auto' needs the option store"],
  [
    { links: 'store', store: memoryStore(), tls: true },
    "links: 'store' needs a clusterSecret, or certificates",
  ],
  [{ links: true, nodeName: 'a' }, "links must be 'tcp', 'auto' or 'store'"],
])('the invalid `links` configuration %j is refused', (config, message) => {
  expect(() => parseConfig(config)).toThrow(message);
});

test("`links` defaults to 'tcp' for a node, and to 'auto' for a guest with a store and a secret", () => {
  const store = memoryStore();
  expect(parseConfig({ store, clusterSecret }).links).toBe('tcp');
  expect(parseConfig({ store, clusterSecret }, { isGuest: true }).links).toBe('auto');
  expect(parseConfig({ store }, { isGuest: true }).links).toBe('tcp');
});
