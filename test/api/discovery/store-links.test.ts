import { expect, test } from 'vitest';
import { parseConfig } from '../../../src/api/config/config.ts';
import { memoryStore } from '../../../src/durable/index.ts';
import { clusterSecret, withoutNetwork } from './store-links.fixtures.ts';

test('a node without the option `links` accepts no link through the store', async () => {
  const { sim, peers } = await withoutNetwork();
  await sim.settle(sim.node('n3').cluster.stop());
  const config = { nodeName: 'n3', host: '10.0.0.3', store: sim.store, clusterSecret };
  await sim.settle(sim.node('n3').cluster.start(config));
  await sim.advance(10_000);
  expect(peers()).toEqual([1, 1, 0]);
});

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
