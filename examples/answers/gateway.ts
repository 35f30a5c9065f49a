import { Cluster, ServiceError } from 'chartmesh';
import { sendEvents } from 'chartmesh/web';
import compression from 'compression';
import express, { type ErrorRequestHandler } from 'express';
import { firstValueFrom } from 'rxjs';
import type { methods } from './chat.ts';
import { startNode } from './node.ts';

const chat = Cluster.actors.service<typeof methods>('chat', { by: 'leastPending' });

async function locate(id: string) {
  const nodes = await firstValueFrom(chat.replicas$);
  return Promise.any(nodes.map((node) => chat.ask('locate', id, { node }))).catch(({ errors }) => {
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
  .post('/api/chat', (req, res) => sendEvents(res, chat.stream('answer', req.body)))
  .get('/api/chat/:id/stream', async ({ params: { id } }, res) => {
    await sendEvents(res, chat.stream('follow', id, { node: await locate(id) }));
  })
  .post('/api/chat/:id/stop', async ({ params: { id } }, res) => {
    res.json(await chat.ask('stop', id, { node: await locate(id) }));
  })
  .use(onError)
  .listen(Number(process.env.HTTP_PORT), '127.0.0.1')
  .on('listening', () => console.log('ready'));
