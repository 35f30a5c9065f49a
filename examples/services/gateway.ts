import { createServer } from 'node:http';
import { Cluster, ClusterError, ServiceError } from 'chartmesh';
import { sendEvents } from 'chartmesh/web';
import { startNode } from './node.ts';
import type { methods } from './pricing.ts';
import { refusal } from './refusal.ts';

const pricing = Cluster.actors.service<typeof methods>('pricing', {
  by: 'leastPending',
  timeoutMs: 5_000,
});

async function route(url: string, meta: object) {
  if (url === '/nodes') {
    return Cluster.getConnectedNodes().map(({ name, metadata }) => ({ name, ...metadata }));
  }
  const [, item] = /^\/quote\/(\w+)$/.exec(url) ?? [];
  if (!item) throw new ServiceError(404, 'try /quote/tea, /quotes or /nodes');
  return await pricing.ask('quote', { item }, { meta });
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

createServer(async ({ url = '', headers }, response) => {
  const meta = { language: headers['accept-language']?.startsWith('de') ? 'de' : 'en' };
  const send = ({ status, body }: { status: number; body: unknown }) => {
    response.writeHead(status, { 'content-type': 'application/json' });
    response.end(`${JSON.stringify(body)}\n`);
  };
  try {
    if (url !== '/quotes') send({ status: 200, body: await route(url, meta) });
    else await sendEvents(response, pricing.stream('quotes', undefined, { meta }));
  } catch (error) {
    send(failure(refusal(error)));
  }
}).listen(Number(process.env.HTTP_PORT), '127.0.0.1', () => console.log('ready'));
