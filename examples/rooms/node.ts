import { Cluster } from 'chartmesh';
import { actorHandler, Client, meshTransport, Node } from 'chartmesh/sharding';
import { room } from './room.ts';
import { scheduler } from './scheduler.ts';

const { NODE_NAME = 'rooms', NODE_PORT, SEEDS, CLUSTER_SECRET } = process.env;

await Cluster.start({
  nodeName: NODE_NAME,
  host: '127.0.0.1',
  port: Number(NODE_PORT),
  seeds: SEEDS,
  clusterSecret: CLUSTER_SECRET,
});

Cluster.actors.behaviors.register('scheduler', scheduler);
await Cluster.actors.singleton('scheduler', { minNodes: 2, handOver: true });

// Start the Node last: it takes over live rooms, which a later error at startup would lose.
const transport = meshTransport(Cluster);
const handler = actorHandler(() => room, { handOver: true, cacheSize: 10_000, idleMs: 3_600_000 });
const node = new Node({ transport, numShards: 256, handler });
node.run().catch(console.error);
await node.started;

export const rooms = new Client({ transport, numShards: 256 });
