import { expect, test } from 'vitest';
import { LocalNode } from '../support/local-node.ts';

const READY = { isReady: true, reason: null, detail: null };

test('a node is not ready while its seed refuses its secret, and is ready once the seed is down, because it may be the first node', async () => {
  const clusterSecret = 'the secret of the other nodes';
  const other = await LocalNode.start({ nodeName: 'other', clusterSecret });
  const { cluster } = await LocalNode.start({
    ...{ nodeName: 'a', clusterSecret: 'not the secret of the others', seeds: [other.id] },
    reconnectBaseDelayMs: 100,
    reconnectMaxDelayMs: 100,
  });
  const detail = 'other nodes refuse this node: auth';
  expect(cluster.ready()).toEqual({ isReady: false, reason: 'alone', detail });
  await other.cluster.stop();
  await expect.poll(() => cluster.ready()).toEqual(READY);
});
