import { Cluster } from 'chartmesh';
import { sqliteStore } from 'chartmesh/durable';

export const store = sqliteStore(process.env.DATABASE ?? 'workers.db');

await Cluster.start({
  nodeName: process.env.NODE_NAME ?? 'node',
  clusterSecret: process.env.CHARTMESH_SECRET,
  store,
  // Allows the commands that change something, such as `pause`.
  guestsMayManage: true,
});
