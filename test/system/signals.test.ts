/** `stopOnSignals`, in real processes. */

import { expect, test } from 'vitest';
import { createTestCluster } from '../../src/testing/index.ts';

test('the nodes of a process share one signal listener, which is removed when they have all stopped', async () => {
  const before = process.listenerCount('SIGTERM');
  const clusters = [createTestCluster(), createTestCluster()];
  const options = { nodeName: 'a', host: '127.0.0.1', port: 0, stopOnSignals: true };
  await Promise.all(clusters.map((cluster) => cluster.start(options)));
  expect(process.listenerCount('SIGTERM')).toBe(before + 1);
  await Promise.all(clusters.map((cluster) => cluster.stop()));
  expect(process.listenerCount('SIGTERM')).toBe(before);
});
