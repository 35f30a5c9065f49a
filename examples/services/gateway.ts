import { createServer, type IncomingMessage } from 'node:http';
import { Cluster, ClusterError, ServiceError } from 'chartmesh';
import { startNode } from './node.ts';
import type { methods } from './pricing.ts';

const pricing = Cluster.actors.service<typeof methods>('pricing', { by: 'leastPending' });

async function route({ url = '', headers }: IncomingMessage) {
  if (url === '/nodes') {
    return Cluster.getConnectedNodes().map(({ name, metadata }) => ({ name, ...metadata }));
  }
  const [, item] = /^\/quote\/(\w+)$/.exec(url) ?? [];
  if (!item) throw new ServiceError(404, 'try /quote/tea or /nodes');
  const language = headers['accept-language']?.startsWith('de') ? 'de' : 'en';
  return await pricing.ask('quote', { item }, { meta: { language } });
}

function failure(error: unknown) {
  if (ServiceError.is(error)) {
    const status = typeof error.code === 'number' ? error.code : 400;
    return { status, body: { error: error.message, data: error.data } };
  }
  console.error(error);
  const status = ClusterError.is(error) && error.retryable ? 503 : 500;
  return { status, body: { error: 'the request has failed' } };
}

Cluster.nodeUp$.subscribe(({ name, metadata }) => console.log(`up: ${name} v${metadata.version}`));
Cluster.nodeDown$.subscribe(({ nodeId, reason }) => console.log(`down: ${nodeId} (${reason})`));
await startNode('gateway');
await pricing.waitFor('quote', { timeoutMs: 120_000 });

createServer(async (request, response) => {
  const { status, body } = await route(request).then((body) => ({ status: 200, body }), failure);
  response.writeHead(status, { 'content-type': 'application/json' });
  response.end(`${JSON.stringify(body)}\n`);
}).listen(Number(process.env.HTTP_PORT), '127.0.0.1', () => console.log('ready'));
