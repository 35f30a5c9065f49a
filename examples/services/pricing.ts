import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from 'chartmesh';
import type { inventory } from './inventory.ts';
import { startNode, waitFor } from './node.ts';

const { actors } = Cluster;

export async function pricing({ item }: { item: string }) {
  await sleep(50); // Stands for a query, so that a deploy finds asks in progress.
  const stock = await actors.group<typeof inventory>('inventory').ask({ type: 'count', item });
  return { item, stock, cents: stock < 10 ? 600 : 500, by: Cluster.getLocalNodeInfo().name };
}

actors.behaviors.register('pricing', pricing);
await startNode('pricing');
await waitFor('inventory');

const replica = await actors.spawn<typeof pricing>('pricing');
await actors.group<typeof pricing>('pricing').join(replica);
console.log('ready');
