// The API process. It adds and counts jobs, and serves the console, but runs no job.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { Cluster } from 'chartmesh';
import { consoleHandler } from 'chartmesh/console';
import { toNode } from 'chartmesh/web';
import { backlog, importAlbum } from './queue.ts';

// This example listens only on loopback, and has no login. A real service must check one here.
const ops = consoleHandler(Cluster, {
  basePath: '/ops',
  user: () => ({ id: 'operator', may: ['retry', 'send', 'forget', 'pause'] }),
});

async function route(request: Request): Promise<Response> {
  const { pathname } = new URL(request.url);
  const [, album] = /^\/albums\/(\w{1,40})$/.exec(pathname) ?? [];
  if (album === undefined || request.method !== 'POST') return ops(request);
  await importAlbum(album);
  return Response.json({ queued: await backlog() }, { status: 202 });
}

const server = createServer(toNode(route));
await once(server.listen(Number(process.env.PORT), '127.0.0.1'), 'listening');
console.log('ready');
