import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { spawn } from '../../harness/child-process.mjs';
import { Program } from '../support/program.ts';
import { ACCEPTED_REQUESTS, stoppingServer } from '../support/stopping-server.ts';

const PROGRAM = `
import { createServer } from 'node:http';
import { createTestCluster } from 'chartmesh/testing';
const cluster = createTestCluster();
cluster.status$.subscribe((status) => console.log(status));
process.on('warning', ({ code }) => console.log(code));
if (!['none', 'routed'].includes(process.argv[1])) process.once('SIGTERM', () => console.log('own listener'));
await cluster.start({ nodeName: 'a', host: '127.0.0.1', port: 0, stopOnSignals: true });
const server = createServer((request, response) => {
  if (request.url === '/events') return response.setHeader('content-type', 'text/event-stream').write(':');
  console.log('request');
  process.stdin.once('data', () => response.end(cluster.getStatus()));
}).listen(0, '127.0.0.1', () => console.log('port ' + server.address().port));
const { close } = server;
server.close = () => { console.log('closed'); return close.call(server); };
if (process.argv[1] === 'own') process.stdin.on('data', () => process.exit(7));
if (process.argv[1] === 'routed') process.stdin.once('data', () => {
  process.emit('SIGTERM', 'SIGTERM');
  setTimeout(() => console.log('listening ' + server.listening), 20);
});
if (process.argv[1] === 'closing') process.once('SIGTERM', () => server.close());
`;

async function launch(mode = 'none', program = PROGRAM) {
  const child = spawn(process.execPath, ['--input-type=module', '-e', program, mode]);
  onTestFinished(() => void child.kill('SIGKILL'));
  let output = '';
  child.stdout.on('data', (chunk) => {
    output += chunk;
  });
  const prints = (text: string) => expect.poll(() => output).toContain(text);
  const exit = once(child, 'close');
  await prints('port ');
  const url = `http://127.0.0.1:${/port (\d+)/.exec(output)?.[1]}`;
  return { child, exit, prints, url, output: () => output };
}

test('with `stopOnSignals`, SIGTERM lets a running HTTP request finish, then stops the node and exits', async () => {
  const { child, exit, prints, url } = await launch();
  const events = await fetch(`${url}/events`);
  const response = fetch(url);
  await prints('request');
  child.kill('SIGTERM');
  await prints('closed');
  child.stdin.write('\n');
  expect(await (await response).text()).toBe('running');
  expect(await exit).toEqual([0, null]);
  await prints('stopping\nstopped');
  await expect(events.text()).rejects.toThrow('terminated');
});

test('after SIGTERM, an HTTP server keeps listening briefly for requests that were already routed to it', async () => {
  const { child, prints, url } = await launch('routed');
  await fetch(`${url}/events`);
  child.stdin.write('\n');
  await prints('listening true\nclosed');
});

const WAITING_START = `
import { createTestCluster } from 'chartmesh/testing';
const cluster = createTestCluster();
cluster.status$.subscribe((status) => console.log(status));
if (process.argv[1] === 'own') process.once('SIGTERM', () => {});
setTimeout(() => console.log('port 0'));
await cluster
  .start({ nodeName: 'a', host: '127.0.0.1', port: 0, stopOnSignals: true, waitForNodes: 2 })
  .catch(({ reason }) => console.log('rejected: ' + reason));
`;

test.for([
  ['exits with 0 and does not reject `start`', 'none', []],
  ['rejects `start` if the application also listens for it', 'own', ['rejected: stopped']],
] as const)('SIGTERM during the wait of `waitForNodes` %s', async ([, mode, rejections]) => {
  const { child, exit, output } = await launch(mode, WAITING_START);
  child.kill('SIGTERM');
  expect(await exit).toEqual([0, null]);
  expect(output().match(/rejected.*/g) ?? []).toEqual(rejections);
  expect(output()).toContain('stopping\n');
});

/** The stop waits for the answer to an ask, which a line on standard input provides. */
const SLOW_STOP = `
import { createServer } from 'node:http';
import { createTestCluster } from 'chartmesh/testing';
import { rooms } from 'chartmesh/rooms';
import { assign, createMachine } from 'xstate';
const cluster = createTestCluster();
await cluster.start({ nodeName: 'a', host: '127.0.0.1', port: 0, stopOnSignals: true, leaveTimeoutMs: 60_000 });
const on = {
  wait: { actions: assign({ caller: ({ event }) => event.replyTo }) },
  answer: { actions: ({ context }) => context.caller.send('ok') },
};
let answer;
const machine = createMachine({ on, entry: ({ self }) => { answer = () => self.send({ type: 'answer' }); } });
const room = await rooms(cluster, { name: 'games', machine }).create('g');
room.ask({ type: 'wait' }, { timeoutMs: 60_000 }).catch(() => {});
cluster.actor.subscribe((state) => state.matches('stopping') && console.log('stopping'));
const server = createServer((_, response) => {
  cluster.status$.subscribe((status) => status === 'stopped' && setTimeout(() => response.end('late'), 50));
  answer();
}).listen(0, '127.0.0.1', () => console.log('port ' + server.address().port));
`;

test('a server that gets its first request during the stop answers it before the exit', async () => {
  const { child, exit, prints, url } = await launch('none', SLOW_STOP);
  child.kill('SIGTERM');
  await prints('stopping');
  expect(await (await fetch(url)).text()).toBe('late');
  expect(await exit).toEqual([0, null]);
});

/** `/api/watch` is the stream of a page, and `/own/watch` a stream that ends after a while. */
const HONO = `
import { serve } from '@hono/node-server';
import { createTestCluster } from 'chartmesh/testing';
import { rooms } from 'chartmesh/rooms';
import { expose, web } from 'chartmesh/web';
import { Hono } from 'hono';
import { streamSSE } from 'hono/streaming';
import { createMachine } from 'xstate';
const cluster = createTestCluster();
process.on('warning', ({ code }) => console.log(code));
await cluster.start({ nodeName: 'a', host: '127.0.0.1', port: 0, stopOnSignals: true });
const games = expose(rooms(cluster, { name: 'games', machine: createMachine({}) }), { read: () => true, view: () => ({}) });
const api = web({ caller: () => ({ id: 'ann' }), kinds: { games } });
const app = new Hono();
app.all('/api/*', (c) => api(c.req.raw, c));
app.post('/own/watch', (c) => streamSSE(c, async (stream) => {
  await stream.writeSSE({ data: 'first' });
  while (server.listening) await stream.sleep(20);
  await stream.sleep(300);
  await stream.writeSSE({ data: 'last' });
}));
const server = serve({ fetch: app.fetch, hostname: '127.0.0.1', port: 0 }, ({ port }) => console.log('port ' + port));
`;

/** The page's stream shows its content type, and `/own/watch` ends after a while. */
const NODE_HTTP = `
import { createServer } from 'node:http';
import { setTimeout } from 'node:timers/promises';
import { createTestCluster } from 'chartmesh/testing';
import { rooms } from 'chartmesh/rooms';
import { expose, toNode, web } from 'chartmesh/web';
import { createMachine } from 'xstate';
const cluster = createTestCluster();
await cluster.start({ nodeName: 'a', host: '127.0.0.1', port: 0, stopOnSignals: true });
const games = expose(rooms(cluster, { name: 'games', machine: createMachine({}) }), { read: () => true, view: () => ({}) });
const api = toNode(web({ caller: () => ({ id: 'ann' }), kinds: { games } }));
const server = createServer(async (request, response) => {
  if (request.url !== '/own/watch') return api(request, response);
  response.write('first ');
  while (server.listening) await setTimeout(20);
  await setTimeout(300);
  response.end('last');
}).listen(0, '127.0.0.1', () => console.log('port ' + server.address().port));
`;

test.for([
  ['Hono', HONO, 'data: first\n\ndata: last\n\n'],
  ['node:http', NODE_HTTP, 'first last'],
])(
  "with %s, the shutdown waits for the application's own stream, but closes the stream of a `web` handler",
  async ([, program, expected]) => {
    const { child, exit, url, output } = await launch('none', program);
    const post = (path: string) =>
      fetch(url + path, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ entities: [{ kind: 'games', key: 'g' }], poll: false }),
      });
    const [page, own] = [await post('/api/watch'), await post('/own/watch')];
    child.kill('SIGTERM');
    expect(await own.text()).toBe(expected);
    await expect(page.text()).rejects.toThrow('terminated');
    expect(await exit).toEqual([0, null]);
    expect(output()).not.toContain('CHARTMESH_REQUESTS_CUT_OFF');
  },
);

test('with `stopOnSignals`, a second signal ends the process immediately', async () => {
  const { child, exit, prints, url } = await launch();
  fetch(url).catch(() => {});
  await prints('request');
  child.kill('SIGINT');
  await prints('closed');
  child.kill('SIGINT');
  expect(await exit).toEqual([130, null]);
});

test('if the application has its own SIGTERM listener, the node stops but leaves the exit to the application', async () => {
  const { child, exit, prints } = await launch('own');
  child.kill('SIGTERM');
  await prints('own listener\nstopping\nstopped');
  child.stdin.write('\n');
  expect(await exit).toEqual([7, null]);
});

test('if another SIGTERM listener never exits, a running request finishes, the node stops, and CHARTMESH_NO_EXIT is emitted', async () => {
  const { child, prints, url } = await launch('library');
  const response = fetch(url);
  await prints('request');
  child.kill('SIGTERM');
  await prints('own listener');
  child.stdin.write('\n');
  expect(await (await response).text()).toBe('running');
  await prints('own listener\nstopping\nstopped\nCHARTMESH_NO_EXIT');
  expect((await fetch(`${url}/events`)).status).toBe(200);
});

test("if the application's SIGTERM listener closes its server, the process ends without a warning", async () => {
  const { child, exit, output } = await launch('closing');
  child.kill('SIGTERM');
  expect(await exit).toEqual([0, null]);
  expect(output()).toMatch(/own listener\nclosed\nstopping\nstopped\n$/);
});

async function outcomeOf(source: string) {
  const program = new Program(['--input-type=module', '-e', source]);
  onTestFinished(() => program.dispose());
  await program.exit();
  return { result: JSON.parse(program.stdout), stderr: program.stderr };
}

test.for(Object.entries(ACCEPTED_REQUESTS))(
  'after SIGTERM, the node keeps running for %s',
  async ([, source]) => {
    expect((await outcomeOf(source)).result).toEqual(['running', 'stopped', 0]);
  },
);

test.for([
  ['ends the process', ''],
  ['has another listener', "process.on('SIGTERM', () => {});"],
])(
  'if the signal %s, a handler in `waitUntil` finishes during the stop without a warning',
  async ([, listener]) => {
    const source = stoppingServer(
      `${listener}
      const client = dial().resume();
      const response = await request(client);
      const draining = new Promise((resolve) => cluster.actor.subscribe((snapshot) =>
        snapshot.matches({ stopping: 'draining' }) && resolve()));
      cluster.waitUntil(draining.then(() => new Promise((resolve) => setTimeout(resolve, 50))).then(() => {
        result.push(cluster.getStatus());
        response.end('late', () => (result.push('sent'), server.close(), client.destroy()));
      }));
      signal();`,
      'http',
      'leaveTimeoutMs: 600_000',
    );
    expect((await outcomeOf(source)).result).toEqual(['running', 'sent', 'stopped', 0]);
  },
);

test('a node that only serves a service lets its HTTP/2 server close while a request runs', async () => {
  const code = `await cluster.actors.serve('stock', { count: () => 7 });
    http.connect(url).request().resume();
    const [stream] = await once(server, 'stream');
    signal();
    await closed;
    result.push(await cluster.actors.service('stock').ask('count'));
    stream.respond({}, { endStream: true });`;
  const { result } = await outcomeOf(stoppingServer(code, 'http2'));
  expect(result).toEqual([7, 'stopped', 0]);
});

/** An ask runs until the node is stopping, and then leaves `stream` open for the following code. */
const LATE_HTTP2_REQUEST = `
  const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
  const session = http.connect(url);
  const call = async () => (session.request().resume(), (await once(server, 'stream'))[0]);
  (await call()).respond({}, { endStream: true });
  let stream;
  cluster.actors.behaviors.register('work', async (part) => {
    if (part === 'first') {
      signal();
      while (cluster.ready().isReady) await sleep(5);
      stream = await call();
      void ref.ask('second');
    } else if (part === 'second') result.push(await sleep(100).then(() => server.listening));
    return 'done';
  });
  const ref = await cluster.actors.spawn('work');
  await ref.ask('first');
  await closed;`;

test('an HTTP/2 server closes after the last asks of its node, and its requests can then still ask', async () => {
  const code = `${LATE_HTTP2_REQUEST}
    await sleep(100);
    result.push(await ref.ask('third'));
    stream.respond({}, { endStream: true });`;
  const { result } = await outcomeOf(stoppingServer(code, 'http2', 'leaveTimeoutMs: 30_000'));
  expect(result).toEqual([true, 'done', 'stopped', 0]);
});

test('an HTTP/2 request can still ask after a `terminate` has used up `leaveTimeoutMs`', async () => {
  const code = `const session = http.connect(url);
    const call = async () => (session.request().resume(), (await once(server, 'stream'))[0]);
    (await call()).respond({}, { endStream: true });
    await cluster.actors.serve('stock', { count: () => 7 });
    let stream;
    const terminate = async () => ((stream = await call()), new Promise(() => {}));
    const handleCast = () => 0;
    cluster.actors.behaviors.register('cache', { init: () => 0, handleCall: () => [0, 0], handleCast, terminate });
    await cluster.actors.spawn('cache');
    signal();
    await closed;
    result.push(await cluster.actors.service('stock').ask('count'));
    stream.respond({}, { endStream: true });`;
  const { result } = await outcomeOf(stoppingServer(code, 'http2', 'leaveTimeoutMs: 2_000'));
  expect(result).toEqual([7, 'CHARTMESH_DRAIN_TIMEOUT', 'stopped', 0]);
});

test('an HTTP/2 request that outlasts `leaveTimeoutMs` is cut off with a warning', async () => {
  const source = stoppingServer(LATE_HTTP2_REQUEST, 'http2', 'leaveTimeoutMs: 3_000');
  const { result } = await outcomeOf(source);
  expect(result).toEqual([true, 'CHARTMESH_REQUESTS_CUT_OFF', 'stopped', 0]);
});

test('an HTTP/2 download without a length that the exit cuts off is reported', async () => {
  const code = `http.connect(url).request();
    (await once(server, 'stream'))[0].write('first');
    signal();`;
  const { result, stderr } = await outcomeOf(stoppingServer(code, 'http2'));
  expect(result).toEqual(['CHARTMESH_REQUESTS_CUT_OFF', 'stopped', 0]);
  expect(stderr).toMatch(/1 HTTP request will be cut off.*Set `content-length`/);
});

test('a doubled signal that ends the process names npm, and counts the requests that it cuts off', async () => {
  const code = `await request(dial());
    process.emit('SIGINT', 'SIGINT');
    process.emit('SIGINT', 'SIGINT');`;
  const { result, stderr } = await outcomeOf(stoppingServer(code));
  expect(result).toEqual(['running', 130]);
  expect(stderr).toMatch(/cuts off 1 HTTP request.*\n.*npm may have repeated/);
});

test('if another listener keeps the server open, `/readyz` fails from the signal on, but `/livez` and `ready()` do not', async () => {
  const code = `await request(dial());
    server.on('request', healthHandler(cluster));
    const probe = async (path) => result.push((await fetch(url + path)).status);
    await probe('/readyz');
    await Promise.all([once(process, 'SIGTERM'), signal()]);
    await probe('/readyz');
    await probe('/livez');
    result.push(cluster.ready().isReady);
    process.exit();`;
  const { result } = await outcomeOf(stoppingServer(code));
  expect(result).toEqual([200, 503, 200, true, 'running', 0]);
});

test('`stopOnSignals` keeps no closed connection in memory, even one with a pipelined request', async () => {
  const code = `async function abandon() {
      const client = dial();
      const { socket } = await request(client);
      await request(client);
      client.destroy();
      return new WeakRef(socket);
    }
    const sockets = [];
    for (let count = 0; count < 20; count += 1) sockets.push(await abandon());
    setInterval(() => {
      gc();
      console.log('kept ' + sockets.filter((socket) => socket.deref()).length);
    }, 50);`;
  const program = new Program(['--expose-gc', '--input-type=module', '-e', stoppingServer(code)]);
  onTestFinished(() => program.dispose());
  await expect.poll(() => program.stdout).toContain('kept 0');
});

test('a signal during `waitFor` ends the process with code 0', async () => {
  const source = stoppingServer("signal(); await cluster.actors.service('users').waitFor('get');");
  expect((await outcomeOf(source)).result).toEqual(['stopped', 0]);
});
