import { createWebSocketInspector } from '@statelyai/inspect';
import { Cluster } from 'chartmesh';

const { NODE_NAME, NODE_PORT, SEEDS, CHARTMESH_SECRET, VERSION, INSPECTOR_URL } = process.env;

export async function startNode(role: string): Promise<void> {
  await Cluster.start({
    nodeName: NODE_NAME ?? role,
    host: '127.0.0.1',
    port: Number(NODE_PORT),
    seeds: SEEDS,
    clusterSecret: CHARTMESH_SECRET,
    metadata: { role, version: VERSION },
    inspect: INSPECTOR_URL ? createWebSocketInspector({ url: INSPECTOR_URL }).inspect : undefined,
  });
}
