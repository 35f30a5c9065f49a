// Two nodes that have worked and now rest. They give another stack the heap that chartmesh has.
import { setTimeout as wait } from 'node:timers/promises';
import { LocalCluster, systemPorts } from '../../dist/parts.js';

const WARM_UP_ASKS = 5_000;

/** The code that has run makes the heap as large as that of a working node, which V8 must mark. */
export async function useNodes() {
  const start = async (nodeName, seeds) => {
    const ports = { ...systemPorts(), allowPortZero: true };
    const cluster = new LocalCluster(ports);
    await cluster.start({ nodeName, host: '127.0.0.1', port: 0, seeds });
    ports.actors.behaviors.register('echo', (message) => message);
    return { cluster, actors: ports.actors, id: cluster.getLocalNodeId() };
  };
  const { id } = await start('server', []);
  const { cluster, actors } = await start('client', [id]);
  while (!cluster.isNodeConnected(id)) await wait(5);
  const echo = await actors.spawn('echo', { on: id });
  for (let asks = 0; asks < WARM_UP_ASKS; asks += 1) await echo.ask(asks);
}
