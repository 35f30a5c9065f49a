import { Cluster } from 'chartmesh';
import { rooms } from 'chartmesh/sharding';
import { machine } from './room.ts';
import { scheduler } from './scheduler.ts';

const { NODE_NAME = 'rooms', NODE_PORT, SEEDS, CHARTMESH_SECRET } = process.env;

await Cluster.start({
  nodeName: NODE_NAME,
  host: '127.0.0.1',
  port: Number(NODE_PORT),
  seeds: SEEDS,
  clusterSecret: process.env.CLUSTER_SECRET ?? CHARTMESH_SECRET,
  // Add `stopOnSignals: true`, unless you call `Cluster.stop()` on SIGTERM as server.ts does.
});

Cluster.actors.behaviors.register('scheduler', scheduler);
await Cluster.actors.singleton('scheduler', { minNodes: 2, handOver: true });

// Call this last: it takes over live rooms, which a later error at startup would lose.
export const chats = rooms(Cluster, { name: 'chats', machine });
