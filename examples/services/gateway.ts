import { createServer } from 'node:http';
import { Cluster } from 'chartmesh';
import { startNode, waitFor } from './node.ts';
import type { pricing } from './pricing.ts';

async function answer(path: string): Promise<[status: number, body: unknown]> {
  if (path === '/nodes') {
    return [200, Cluster.getConnectedNodes().map(({ name, metadata }) => ({ name, ...metadata }))];
  }
  const [, item] = /^\/quote\/(\w+)$/.exec(path) ?? [];
  if (!item) return [404, { error: 'try /quote/tea or /nodes' }];
  try {
    return [200, await Cluster.actors.group<typeof pricing>('pricing').ask({ item })];
  } catch (error) {
    return [503, { error: String(error) }];
  }
}

Cluster.nodeUp$.subscribe(({ name, metadata }) => console.log(`up: ${name} v${metadata.version}`));
Cluster.nodeDown$.subscribe(({ nodeId, reason }) => console.log(`down: ${nodeId} (${reason})`));
await startNode('gateway');
await waitFor('pricing');

createServer(async (request, response) => {
  const [status, body] = await answer(request.url ?? '');
  response.writeHead(status, { 'content-type': 'application/json' });
  response.end(`${JSON.stringify(body)}\n`);
}).listen(Number(process.env.HTTP_PORT), '127.0.0.1', () => console.log('ready'));
