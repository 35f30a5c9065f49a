import { serve } from '@hono/node-server';
import { Hono } from 'hono';
import { compress } from 'hono/compress';
import { api, port } from './api.mjs';

const app = new Hono();
app.use(compress());
app.all('/api/*', (c) => api(c.req.raw, c));
serve({ fetch: app.fetch, hostname: '127.0.0.1', port });
