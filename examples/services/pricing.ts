import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, type ServiceCall } from 'chartmesh';
import type { methods as inventoryMethods } from './inventory.ts';
import { startNode } from './node.ts';

const inventory = Cluster.actors.service<typeof inventoryMethods>('inventory', {
  by: 'leastPending',
});

type Call = ServiceCall<{ language: string }>;

async function quote({ item }: { item: string }, call: Call) {
  await sleep(50); // Stands for a query, so that a deploy finds calls in progress.
  const stock = await inventory.ask('count', { item }, call);
  const price = (stock < 10 ? 6.5 : 5.5).toLocaleString(call.meta.language);
  return { item, stock, price, by: Cluster.getLocalNodeInfo().name };
}

async function* quotes(_: undefined, call: Call) {
  const items = await inventory.ask('items', undefined, call);
  for (const item of items) yield await quote({ item }, call);
}

export const methods = { quote, quotes };

await startNode('pricing');
await inventory.waitFor('count', { timeoutMs: 120_000 });
await Cluster.actors.serve('pricing', methods, { concurrency: 20 }); // The size of its pool.
console.log('ready');
