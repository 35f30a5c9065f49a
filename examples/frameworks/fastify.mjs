import compress from '@fastify/compress';
import { toNode } from 'chartmesh/web';
import fastify from 'fastify';
import { api, port } from './api.mjs';

const app = fastify();
const listener = toNode(api);
await app.register(compress);
app.all('/api/*', (request, reply) => {
  reply.hijack();
  return listener(Object.assign(request.raw, { body: request.body }), reply.raw);
});
await app.listen({ host: '127.0.0.1', port });
