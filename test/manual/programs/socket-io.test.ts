/** The adapter of docs/recipes/topics.md, with real Socket.IO servers in two processes. */
import { execFileSync } from 'node:child_process';
import { io } from 'socket.io-client';
import { expect, onTestFinished, test } from 'vitest';
import { blockOf } from '../../../harness/manual/blocks.ts';
import { COMMITS, releaseProblem } from '../../../harness/release.mjs';
import { freePort } from '../../support/free-port.ts';
import { runFiles } from '../pages/run-program.ts';

const SERVER = `
  import { createServer } from 'node:http';
  import { Cluster } from 'chartmesh';
  import { Server } from 'socket.io';
  import { TopicAdapter } from './adapter.ts';

  const [port, ...seeds] = process.argv.slice(2);
  await Cluster.start({ nodeName: 'web', host: '127.0.0.1', port: Number(port), seeds });
  const http = createServer();
  const io = new Server(http, { adapter: TopicAdapter });
  class Price { #cents = 250; toJSON() { return { cents: this.#cents }; } }
  class Order { prices = [new Price()]; at = new Date(0); cancel = () => {}; }
  io.of('/admin');
  io.on('connection', (socket) => {
    socket.data = new Price();
    socket.on('join', (room, done) => done(socket.join(room)));
    socket.on('say', (room, value) => io.to(room).emit('said', value));
    socket.on('order', () => io.emit('order', new Order(), Buffer.of(1), Int8Array.of(2).buffer));
    socket.on('large', () => io.emit('large', 'x'.repeat(2_000_000)));
    socket.on('bigint', () => io.to('nobody').emit('bigint', 1n));
    socket.on('file', async (done) => done((await io.timeout(60_000).emitWithAck('file')).map(Buffer.isBuffer)));
    socket.on('admin', () => io.of('/admin').emit('admin'));
    socket.on('list', async (done) => done((await io.fetchSockets()).map(({ data }) => data)));
    socket.on('poll', async (done) => done(await io.timeout(60_000).emitWithAck('vote')));
    socket.on('stop', () => io.close().then(() => Cluster.stop()).then(() => console.log('stopped')));
  });
  http.listen(0, '127.0.0.1', () => console.log(http.address().port));
`;

async function connect(url: string) {
  const socket = io(url, { forceNew: true, reconnection: false, transports: ['websocket'] });
  onTestFinished(() => void socket.close());
  const events: unknown[][] = [];
  socket.onAny((...event) => events.push(event));
  await expect.poll(() => socket.connected).toBe(true);
  return { socket, events };
}

const ADAPTER = blockOf('docs/recipes/topics.md', '// adapter.ts');

async function startServer(adapter: string, ...seeds: readonly string[]) {
  const port = await freePort();
  const files = {
    'adapter.ts': adapter,
    'main.ts': SERVER,
  };
  const program = runFiles(files, 'main.ts', { args: [`${port}`, ...seeds] });
  const url = `http://127.0.0.1:${await program.until(/\d+/)}`;
  return { program, url, seed: `127.0.0.1:${port}`, ...(await connect(url)) };
}

async function startServers(adapterOfB = ADAPTER) {
  const a = await startServer(ADAPTER);
  const b = await startServer(adapterOfB, a.seed);
  await expect.poll(() => a.socket.emitWithAck('list')).toEqual([{ cents: 250 }, { cents: 250 }]);
  // On a slow machine, the clients may have connected before the nodes found each other, and so
  // have received a `gap` event.
  for (const { events } of [a, b]) events.length = 0;
  return { a, b };
}

test('Socket.IO clients of another node receive the same events as local clients, filtered by room and namespace', async () => {
  const { a, b } = await startServers();
  const admin = await connect(`${b.url}/admin`);
  const order = { prices: [{ cents: 250 }], at: '1970-01-01T00:00:00.000Z' };
  const ordered = ['order', order, Buffer.of(1), Buffer.of(2)];
  await b.socket.emitWithAck('join', 'tea');
  a.socket.emit('say', 'coffee', 1).emit('say', 'tea', 2).emit('admin').emit('order');
  await expect
    .poll(() => [a.events, b.events, admin.events])
    .toEqual([[ordered], [['said', 2], ordered], [['admin']]]);
});

test('acknowledgements come from all nodes, but not from one that has stopped', async () => {
  const { a, b } = await startServers();
  a.socket.on('vote', (answer) => answer('a'));
  b.socket.on('vote', (answer) => answer('b'));
  expect((await a.socket.emitWithAck('poll')).sort()).toEqual(['a', 'b']);
  b.socket.emit('stop');
  await b.program.until(/stopped/);
  expect(await a.socket.emitWithAck('poll')).toEqual(['a']);
});

test('an event that exceeds the size limit of a cluster message arrives whole and in order', async () => {
  const { a, b } = await startServers();
  await b.socket.emitWithAck('join', 'tea');
  a.socket.emit('large').emit('say', 'tea', 1);
  await expect
    .poll(() => b.events.map(([name, value]) => [name, String(value).length]))
    .toEqual([
      ['large', 2_000_000],
      ['said', 1],
    ]);
});

test('an acknowledgement from another node is still a Buffer', async () => {
  const { a, b } = await startServers();
  for (const { socket } of [a, b]) socket.on('file', (answer) => answer(Buffer.from('hi')));
  expect(await a.socket.emitWithAck('file')).toEqual([true, true]);
});

test('the adapter exchanges events with the adapter of release 0.7.0, which ignores events that are split into chunks', {
  skip: releaseProblem('0.7.0') !== null,
}, async () => {
  const page = execFileSync('git', [
    'show',
    `${COMMITS['0.7.0']}:docs/recipes/topics.md`,
  ]).toString();
  const { a, b } = await startServers(/\/\/ adapter\.ts\n.*?(?=```)/s.exec(page)?.[0] ?? '');
  for (const { socket } of [a, b]) await socket.emitWithAck('join', 'tea');
  a.socket.emit('large').emit('say', 'tea', 1);
  await expect.poll(() => b.events).toEqual([['said', 1]]);
  b.socket.emit('say', 'tea', 2);
  await expect.poll(() => a.events.at(-1)).toEqual(['said', 2]);
});

test('an event that cannot be sent is logged, and clients receive a `gap` event when another node crashes', async () => {
  const { a, b } = await startServers();
  a.socket.emit('bigint');
  await expect.poll(() => a.program.stderr).toMatch(/did not reach the other nodes: TypeError/);
  a.program.dispose();
  await expect.poll(() => b.events).toEqual([['gap']]);
});
