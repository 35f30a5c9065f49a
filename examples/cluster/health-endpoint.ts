// An HTTP endpoint for a load balancer or an orchestrator: 503 with the cause until the node can
// serve, then 200. The same handler fits Express and Fastify.
import { createServer } from 'node:http';
import { Cluster, healthHandler } from 'chartmesh';
import { freePort } from '../support/free-port.ts';

const http = createServer(healthHandler(Cluster));
const httpPort = await freePort();
http.listen(httpPort, '127.0.0.1');

// ---- What follows asks the endpoint before, during and after a life of the node.
async function ask(when: string, question = 'readyz'): Promise<void> {
  const response = await fetch(`http://127.0.0.1:${httpPort}/${question}`);
  console.log(`${when}: ${response.status} ${(await response.text()).trim()}`);
}

await ask('before start');
await ask('alive', 'livez');
await Cluster.start({ nodeName: 'service', host: '127.0.0.1', port: await freePort() });
await ask('started');
await Cluster.stop();
await ask('after stop');
http.close();
http.closeAllConnections();
