/** The view of the cluster during a deploy. */
import { expect, onTestFinished, test } from 'vitest';
import { createMachine } from 'xstate';
import type { ClusterView } from '../../../src/console/protocol/views.ts';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { createGuest } from '../../../src/index.ts';
import { LocalNode } from '../../support/local-node.ts';
import { consoleOf } from '../client.ts';

async function twoNodes() {
  const store = memoryStore();
  const a = await LocalNode.start({ store, nodeName: 'a' });
  const b = await LocalNode.start({ store, nodeName: 'b' });
  await expect.poll(() => a.cluster.isNodeConnected(b.id)).toBe(true);
  return { a, b };
}

test('the first cluster view on a guest shows the release of a node to which the guest was not yet connected', async () => {
  const { a, b } = await twoNodes();
  const guest = await createGuest({ seeds: a.id });
  onTestFinished(() => guest.stop());
  await expect.poll(() => guest.getNodeIds()).toContain(b.id);
  expect(guest.isNodeConnected(b.id)).toBe(false);
  const { nodes } = await consoleOf(guest).view<ClusterView>('cluster');
  const release = expect.stringMatching(/^\d+\.\d+/);
  expect(nodes).toMatchObject([{ release }, { release }]);
});

test('the cluster view lists, for each node, the events of a kind that only the machines of other nodes handle', async () => {
  const { a, b } = await twoNodes();
  const serve = ({ cluster }: LocalNode, name: string, on = {}) => {
    const machine = createMachine({ initial: 'open', states: { open: { on } } });
    return entities(cluster, defineKind({ name, machine })).started;
  };
  await serve(a, 'orders', { pay: {} });
  await serve(b, 'orders', { pay: {}, refund: {} });
  await serve(b, 'reports');
  const { nodes } = await consoleOf(a.cluster).view<ClusterView>('cluster');
  expect(nodes.map(({ kinds }) => kinds)).toMatchObject([
    [{ kind: 'orders', differs: false, missingEvents: ['refund'] }],
    [
      { kind: 'orders', differs: false, missingEvents: [] },
      { kind: 'reports', differs: true, missingEvents: [] },
    ],
  ]);
});
