import { Cluster, ServiceError, validated } from 'chartmesh';
import * as v from 'valibot';
import { startNode } from './node.ts';

const stock = new Map(Object.entries({ tea: 40, cups: 3 }));

export const methods = {
  items: () => [...stock.keys()],
  count: validated(v.object({ item: v.pipe(v.string(), v.maxLength(20)) }), ({ item }) => {
    const count = stock.get(item);
    if (count === undefined) throw new ServiceError(404, 'no such item', { item });
    return count;
  }),
};

await startNode('inventory');
await Cluster.actors.serve('inventory', methods);
console.log('ready');
