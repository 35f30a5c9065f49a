/**
 * A weather station, which uses the default node and registry of its process as a program for noex
 * does. processes.test.ts runs it. Arguments: its name, its port, and any seeds.
 */
import { createServer } from 'node:http';
import { BehaviorRegistry, Cluster, NodeId } from 'chartmesh';

const [nodeName = '', port, ...seeds] = process.argv.slice(2);

BehaviorRegistry.register('rain-gauge', {
  init: () => 0,
  handleCall: (_question: unknown, totalMm: number) => [totalMm, totalMm] as const,
  handleCast: (mm: number, totalMm: number) => totalMm + mm,
});

Cluster.onStatusChange((status) => console.log(`status ${status}`));
Cluster.onNodeUp(({ id }) => console.log(`found ${NodeId.getName(id)}`));
Cluster.onNodeDown((id, reason) => console.log(`lost ${NodeId.getName(id)} by ${reason}`));

/** Reports the neighbours over HTTP while the node runs, and its status at other times. */
const display = createServer((_request, response) => {
  const status = Cluster.getStatus();
  response.end(status === 'running' ? `${Cluster.getConnectedNodeCount()} in range` : status);
});
const displayPort = process.env.STATION_DISPLAY;

// Nothing calls `process.exit`, so the process ends only if `stop` releases all that it holds.
process.once('SIGTERM', () => void Cluster.stop().then(() => display.close()));

function start(): void {
  void Cluster.start({
    nodeName,
    host: '127.0.0.1',
    port: Number(port),
    seeds,
    clusterSecret: process.env.STATION_KEY,
  });
}

if (displayPort === undefined) start();
else {
  display.listen(Number(displayPort), '127.0.0.1', () => console.log('display on'));
  process.stdin.once('data', () => {
    process.stdin.destroy();
    start();
  });
}
