// The HTTP server of one process: the handler, the lobby and the page.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { fileURLToPath } from 'node:url';
import { toNode } from 'chartmesh/web';
import { build } from 'esbuild';

const pathOf = (name: string) => fileURLToPath(new URL(name, import.meta.url));

const entryPoints = [pathOf('page.tsx')];
const { outputFiles } = await build({ entryPoints, bundle: true, minify: true, write: false });
const files = new Map([
  ['/', { type: 'text/html', text: readFileSync(pathOf('index.html'), 'utf8') }],
  ['/style.css', { type: 'text/css', text: readFileSync(pathOf('style.css'), 'utf8') }],
  ['/page.js', { type: 'text/javascript', text: outputFiles[0]?.text }],
]);

// The node starts after the build, so that a typo in the page cannot lose any rooms.
const { api, tables } = await import('./api.ts');

const PAGE_SIZE = 1_000;
const LOBBY_SIZE = 20;

/** Lists the fullest tables. `list` sorts by key, so any of its pages may contain one of them. */
async function lobby(): Promise<Response> {
  const all: { key: string; online: number }[] = [];
  for (let hasMore = true; hasMore;) {
    const page = await tables.list({ after: all.at(-1)?.key, limit: PAGE_SIZE });
    // `list` returns whole contexts, so pick the fields that everybody may see.
    all.push(...page.map(({ key, context }) => ({ key, online: context.online.length })));
    hasMore = page.length === PAGE_SIZE;
  }
  return Response.json(all.sort((a, b) => b.online - a.online).slice(0, LOBBY_SIZE));
}

async function route(request: Request): Promise<Response> {
  const { pathname } = new URL(request.url);
  if (pathname.startsWith('/api/')) return api(request);
  if (pathname === '/lobby') {
    return lobby().catch(({ reason }) => Response.json({ reason }, { status: 503 }));
  }
  const file = files.get(pathname);
  if (!file) return new Response('No such file', { status: 404 });
  return new Response(file.text, { headers: { 'content-type': `${file.type}; charset=utf-8` } });
}

// A list waits for this node's share of the rooms, so the next node may then stop.
await tables.list();
const server = createServer(toNode(route));
await once(server.listen(Number(process.env.HTTP_PORT), '127.0.0.1'), 'listening');
console.log('ready');
