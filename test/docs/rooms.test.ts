/** The scheduler of docs/cluster/rooms.md and docs/recipes/cursors.md, in real processes. */
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { blockOf } from '../readme/blocks.ts';
import { runFiles } from '../readme/run-program.ts';
import { freePort } from '../support/free-port.ts';
import { replaced } from './load-source.ts';

async function startNodes(count: number, files: Record<string, string>, code: string) {
  const ports = await Promise.all(Array.from({ length: count }, () => freePort()));
  const main = `
    import { Cluster } from 'chartmesh';
    const port = Number(process.argv[2]);
    const seeds = '${ports.map((port) => `127.0.0.1:${port}`)}';
    await Cluster.start({ nodeName: 'n', host: '127.0.0.1', port, seeds, stopOnSignals: true });
    ${code}`;
  return ports.map((port) =>
    runFiles({ ...files, 'main.ts': main }, 'main.ts', { args: [`${port}`] }),
  );
}

test('the scheduler keeps counting when its process stops', async () => {
  const scheduler = replaced(
    blockOf('docs/cluster/singletons.md', '// scheduler.ts'),
    '5_000',
    '200',
  );
  const code = "await import('./scheduler.ts'); console.log('ready');";
  const nodes = await startNodes(3, { 'scheduler.ts': scheduler }, code);
  await Promise.all(nodes.map((node) => node.until(/ready/)));
  const ticks = () =>
    nodes.flatMap(({ stdout }) => stdout.match(/(?<=tick )\d+/g) ?? []).map(Number);
  const next = ticks().length + 2;
  await expect.poll(ticks).toContain(next);
  const owner = nodes.find(({ stdout }) => stdout.includes(`tick ${next}\n`));
  owner?.child.kill('SIGTERM');
  expect(await owner?.exit()).toBe(0);
  await expect.poll(ticks).toContain(ticks().length + 2);
  expect(ticks().sort((a, b) => a - b)).toEqual(ticks().map((_, at) => at + 1));
});

test('cursors reach the sockets of another process, and bad input closes a socket', async () => {
  const nodes = await startNodes(
    2,
    { 'cursors.ts': blockOf('docs/recipes/cursors.md', '// cursors.ts') },
    `import { createServer } from 'node:http';
    import { filter, firstValueFrom } from 'rxjs';
    import { serveCursors } from './cursors.ts';
    await firstValueFrom(Cluster.availableNodes$.pipe(filter((all) => all.length > 0)));
    const server = createServer();
    serveCursors(Cluster, server);
    server.listen(0, '127.0.0.1', () => console.log(server.address().port));`,
  );
  const ports = await Promise.all(nodes.map((node) => node.until(/\d+/)));
  async function visit(node: number, path: string) {
    const socket = new WebSocket(`ws://127.0.0.1:${ports[node]}/${path}`);
    onTestFinished(() => socket.terminate());
    const visitor = { socket, cursors: [], closed: once(socket, 'close').then(String) };
    socket.on('message', (data) => (visitor.cursors = JSON.parse(String(data))));
    await once(socket, 'open');
    return visitor;
  }
  const [ann, bob] = [await visit(0, 'sketch/ann'), await visit(1, 'sketch/bob')];
  for (const text of ['1,2', '120,80']) ann.socket.send(text);
  await expect.poll(() => bob.cursors).toEqual([{ id: 'ann', x: 120, y: 80 }]);
  bob.socket.send('left');
  expect(await bob.closed).toBe('1008,send x,y');
  expect(await (await visit(0, 'sketch')).closed).toBe('1008,connect to /board/user');
});
