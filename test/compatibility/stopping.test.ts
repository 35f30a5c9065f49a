/** The programs for 1.0.0 that are most likely to be broken by today's stop after a signal. */
import { expect, test } from 'vitest';
import { ACCEPTED_REQUESTS, stoppingServer } from '../support/stopping-server.ts';
import { outputsOf } from './outputs.ts';
import { describeRelease } from './release.ts';

const OLD = '1.0.0';

const WORKING = {
  'a wrapper of `server.close` is called once': stoppingServer(`
    const { close } = server;
    server.close = () => (result.push(true), close());
    (await request(dial())).end();
    signal();`),
  'a running request finds `ready()` unchanged': stoppingServer(`
    const response = await request(dial());
    signal();
    await closed;
    result.push(cluster.ready().isReady);
    response.end();`),
  'a doubled signal lets the node stop beside a keep-alive connection': stoppingServer(`
    await once((await request(dial())).end(), 'close');
    process.emit('SIGINT', 'SIGINT');
    result.push(process.emit('SIGINT', 'SIGINT'));`),
  'an upgraded connection and its server stay open while the node stops': stoppingServer(`
    http.get(url, { headers: { connection: 'upgrade', upgrade: 'chat' } }).on('upgrade', () => {});
    const [, socket] = await once(server, 'upgrade');
    socket.write('HTTP/1.1 101 OK\\r\\nConnection: upgrade\\r\\nUpgrade: chat\\r\\n\\r\\n');
    cluster.status$.subscribe((status) => status === 'stopped' && result.push(socket.writable && server.listening));
    signal();`),
  'an HTTP/2 server without a session keeps listening while the node stops': stoppingServer(
    `const session = http.connect(url);
    session.request().resume().on('end', () => session.close());
    const [stream] = await once(server, 'stream');
    const ended = once(stream.session, 'close');
    stream.respond({}, { endStream: true });
    await ended;
    cluster.status$.subscribe((status) => status === 'stopped' && result.push(server.listening));
    signal();`,
    'http2',
  ),
  'a running ask can call the HTTP/2 server of its own process, over an old and a new session':
    stoppingServer(
      `server.on('request', (_, response) => response.end('saved'));
      const call = async (session) => String((await once(session.request(), 'data'))[0]);
      const old = http.connect(url);
      await call(old);
      cluster.actors.behaviors.register('work', async () => {
        await new Promise((resolve) => (cluster.onStatusChange(resolve), setTimeout(resolve, 800), signal()));
        result.push((await call(old)) + (await call(http.connect(url))) === 'savedsaved');
      });
      await (await cluster.actors.spawn('work')).ask('go', { timeoutMs: 60_000 });`,
      'http2',
    ),
  'an endless gRPC stream causes no warning': stoppingServer(
    `const headers = { 'content-type': 'application/grpc' };
    http.connect(url).request({ ':method': 'POST', ...headers });
    (await once(server, 'stream'))[0].respond(headers);
    result.push(signal());`,
    'http2',
  ),
};

/** Each of these starts `work` as something that a stop waits for. */
const CALLERS = {
  'an ask': `cluster.actors.behaviors.register('work', work);
    await (await cluster.actors.spawn('work')).ask('go', { timeoutMs: 60_000 });`,
  'a step': `const { defineKind, entities } = await import('chartmesh/durable');
    const { sequence } = await import('chartmesh/machine');
    const machine = sequence().step('work', work).done();
    await entities(cluster, defineKind({ name: 'jobs', machine })).create('k');`,
  'a keyed request': `const { Client, meshTransport, message, messageHandler, Node, on } = await import('chartmesh/sharding');
    const [go, options] = [message('go'), { transport: meshTransport(cluster), numShards: 1 }];
    const node = new Node({ ...options, handler: messageHandler(on(go, work)) });
    void node.run();
    await node.started;
    await new Client(options).key('k').request(go, {});`,
  'the handler of an HTTP/1 request': `const http1 = await import('node:http');
    const gateway = http1.createServer(async (_, response) => response.end(await work()));
    await once(gateway.listen(0, '127.0.0.1'), 'listening');
    await fetch('http://127.0.0.1:' + gateway.address().port);`,
};

/** Only the server on the Unix socket has been called before the signal. */
const callingItself = (caller: string) =>
  stoppingServer(
    `const path = (await import('node:os')).tmpdir() + '/chartmesh-' + process.pid + '.sock';
    const local = http.createServer().listen(path);
    process.on('exit', () => local.close());
    for (const each of [server, local]) each.on('request', (_, response) => response.end('saved'));
    const call = async (session) => String((await once(session.request(), 'data'))[0]);
    const old = http.connect(url, { createConnection: () => connect(path) });
    await call(old);
    dial();
    await once(server, 'connection');
    async function work() {
      await new Promise((resolve) => (setTimeout(resolve, 800), signal()));
      result.push((await call(old)) + (await call(http.connect(url))) === 'savedsaved');
    }
    ${caller}`,
    'http2',
    `leaveTimeoutMs: 30_000, store: (await import('chartmesh/durable')).memoryStore()`,
  );

describeRelease(OLD, 'a stop on a signal', () => {
  test.for(Object.entries(WORKING))('on both releases, %s', ([, program]) => {
    const expected = [true, 'stopped', 0];
    expect(outputsOf(OLD, program)).toEqual([expected, expected]);
  });

  test.for(Object.entries(CALLERS))(
    'on both releases, %s can call HTTP/2 servers of its process over a Unix socket, and for the first time',
    ([, caller]) => {
      const expected = [true, 'stopped', 0];
      expect(outputsOf(OLD, callingItself(caller))).toEqual([expected, expected]);
    },
  );

  test('on both releases, a doubled signal lets the node stop beside a long HTTP/2 request', () => {
    const program = stoppingServer(
      `http.connect(url).request();
      await once(server, 'stream');
      process.emit('SIGINT', 'SIGINT');
      process.emit('SIGINT', 'SIGINT');`,
      'http2',
    );
    const ends = outputsOf(OLD, program).map((output) => (output as unknown[]).slice(-2));
    expect(ends).toEqual([
      ['stopped', 0],
      ['stopped', 0],
    ]);
  });

  test.for(Object.entries(ACCEPTED_REQUESTS))('only today’s build answers %s', ([, program]) => {
    expect(outputsOf(OLD, program)).toEqual([
      ['stopped', 0],
      ['running', 'stopped', 0],
    ]);
  });
});
