import { Cluster } from 'chartmesh';

export const startNode = () =>
  Cluster.start({
    nodeName: String(process.env.NODE_NAME),
    host: '127.0.0.1',
    port: Number(process.env.NODE_PORT),
    seeds: process.env.SEEDS,
    clusterSecret: process.env.CHARTMESH_SECRET,
    // A stop waits this long for running answers, on the service and on the gateway.
    leaveTimeoutMs: 120_000,
  });
