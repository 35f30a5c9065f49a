/** Uses real sockets, because only there does a start resolve before its events are delivered. */
import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { createGuest } from '../../src/index.ts';
import { createTestCluster } from '../../src/testing/index.ts';

test('a guest with several seeds reports no healthy node as down after its start', async () => {
  const clusterSecret = '5f0c9a7e31d84b62a9c07e5d13f8b4a6';
  const seeds: string[] = [];
  for (const nodeName of ['a', 'b', 'c']) {
    const node = createTestCluster();
    onTestFinished(() => node.stop());
    await node.start({ nodeName, host: '127.0.0.1', port: 0, seeds: [...seeds], clusterSecret });
    seeds.push(node.getLocalNodeId());
  }
  const downs: unknown[] = [];
  for (let start = 0; start < 10; start += 1) {
    const guest = await createGuest({ seeds, clusterSecret, logger: false });
    const subscription = guest.nodeDown$.subscribe((down) => downs.push(down));
    await setImmediate();
    await setImmediate();
    subscription.unsubscribe();
    await guest.stop();
  }
  expect(downs).toEqual([]);
});
