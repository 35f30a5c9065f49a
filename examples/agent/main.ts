/** One instance of the agent. Instances with the same `DATABASE_URL` form a cluster. */
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { Cluster } from 'chartmesh';
import { entities, postgresStore } from 'chartmesh/durable';
import { toNode } from 'chartmesh/web';
import { apiOf, messages } from './api.ts';
import { chatKind } from './chat.ts';
import { pool } from './services.ts';
import { createTable } from './transcript.ts';

const { DATABASE_URL, PORT = '3000' } = process.env;
if (!DATABASE_URL) throw new Error('Set DATABASE_URL to the URL of a PostgreSQL database');

const FILES = new Map([
  ['/', { type: 'text/html', body: await read('page/index.html') }],
  ['/style.css', { type: 'text/css', body: await read('page/style.css') }],
  ['/main.js', { type: 'text/javascript', body: await read('dist/main.js') }],
]);

await createTable(pool);
// With `stopOnSignals`, running requests finish even if this instance is the only node.
await Cluster.start({ store: postgresStore(pool), stopOnSignals: true });
const chats = entities(Cluster, chatKind);
await chats.started;
const api = apiOf(chats);

async function route(request: Request): Promise<Response> {
  const { pathname } = new URL(request.url);
  if (pathname.startsWith('/api/')) return api(request);
  if (pathname === '/messages') return messages(request).catch(unavailable);
  const file = FILES.get(pathname);
  if (!file) return new Response('No such file', { status: 404 });
  return new Response(file.body, { headers: { 'content-type': `${file.type}; charset=utf-8` } });
}

createServer(toNode(route)).listen(Number(PORT), '127.0.0.1', () => {
  console.log(`The agent is at http://127.0.0.1:${PORT}`);
});

function read(path: string): Promise<string> {
  return readFile(new URL(path, import.meta.url), 'utf8');
}

function unavailable(error: unknown): Response {
  console.error(error);
  return new Response('The transcript is unavailable', { status: 503 });
}
