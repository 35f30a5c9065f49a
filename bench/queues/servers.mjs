// Each measurement gets a new server, on a Unix socket. Both kinds flush each commit to the disk.
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { spawn } from '../../harness/child-process.mjs';
import { onServer } from '../durable/server.mjs';
import { postmasterOf } from '../support/process-usage.mjs';

const PORT = 5432;

export async function until(what, limitMs, isReached) {
  const deadline = performance.now() + limitMs;
  while (!(await isReached())) {
    if (performance.now() > deadline) throw new Error(`no ${what} within ${limitMs} ms`);
    await sleep(20);
  }
}

/** Calls `use` with the server's process id and URL. `delayMs` is added to each round trip. */
export function onPostgres(delayMs, use) {
  return onServer((server) => {
    const { host, user, database } = server.options;
    const port = delayMs > 0 ? PORT + 1 : PORT;
    const url = `postgres://${user}@${encodeURIComponent(host)}:${port}/${database}`;
    const [near, far] = [port, PORT].map((each) => join(host, `.s.PGSQL.${each}`));
    return withDelay(near, far, delayMs, () => use(postmasterOf(server), { url }));
  });
}

/** Like `onPostgres`, with the path of a socket. */
export async function onRedis(delayMs, use) {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-redis-'));
  const far = join(folder, 'socket');
  const socket = delayMs > 0 ? join(folder, 'delayed') : far;
  const settings = {
    port: '0',
    unixsocket: far,
    dir: folder,
    save: '',
    appendonly: 'yes',
    appendfsync: 'always',
  };
  const args = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, value]);
  const server = spawn('redis-server', args, { stdio: 'ignore' });
  const exited = once(server, 'exit');
  try {
    await until('socket of Redis', 30_000, () => existsSync(far));
    return await withDelay(socket, far, delayMs, () => use(server.pid, { socket }));
  } finally {
    server.kill('SIGKILL');
    await exited;
    rmSync(folder, { recursive: true });
  }
}

async function withDelay(near, far, delayMs, use) {
  if (delayMs === 0) return use();
  const proxy = createServer((client) => {
    const server = connect(far);
    client.pipe(server).on('data', (bytes) => setTimeout(() => client.write(bytes), delayMs));
    client.on('error', () => server.destroy());
    server.on('error', () => client.destroy()).on('close', () => client.destroy());
  });
  await once(proxy.listen(near), 'listening');
  return use().finally(() => proxy.close());
}
