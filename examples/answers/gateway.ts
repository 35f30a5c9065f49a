import { Cluster, ServiceError } from 'chartmesh';
import { sendEvents } from 'chartmesh/web';
import compression from 'compression';
import express, { type ErrorRequestHandler, type Request } from 'express';
import { firstValueFrom } from 'rxjs';
import type { methods, Query } from './chat.ts';
import { startNode } from './node.ts';

const chat = Cluster.actors.service<typeof methods>('chat');

const queryOf = ({ params, query }: Request<{ id: string }>): Query => ({
  id: params.id,
  question: typeof query.question === 'string' ? query.question : undefined,
});

async function locate(query: Query) {
  const nodes = await firstValueFrom(chat.replicas$);
  if (nodes.length === 0) throw new ServiceError(503, 'Please try again.');
  const asks = nodes.map((node) => chat.ask('locate', query, { node }));
  return Promise.any(asks).catch(({ errors }) => {
    throw errors.find((error: unknown) => !ServiceError.is(error)) ?? errors[0];
  });
}

const onError: ErrorRequestHandler = (error, _req, res, _next) => {
  if (ServiceError.is(error)) return res.status(Number(error.code) || 400).json(error.message);
  console.error(String(error));
  return res.status(error.status ?? 503).json('Please try again.');
};

await startNode();
await chat.waitFor('answer', { timeoutMs: 120_000 });
express()
  .use(compression(), express.json(), express.static(`${import.meta.dirname}/dist`))
  .post('/api/chat', async ({ body }, res) => {
    await sendEvents(res, chat.stream('answer', body, { by: { key: String(body?.id) } }));
  })
  .get('/api/chat/:id/stream', async (req, res) => {
    const query = queryOf(req);
    await sendEvents(res, chat.stream('follow', query, { node: await locate(query) }));
  })
  .post('/api/chat/:id/stop', async (req, res) => {
    const query = queryOf(req);
    res.json(await chat.ask('stop', query, { node: await locate(query) }));
  })
  .use(onError)
  .listen(Number(process.env.HTTP_PORT), '127.0.0.1')
  .on('listening', () => console.log('ready'));
