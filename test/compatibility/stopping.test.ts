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

describeRelease(OLD, 'a stop on a signal', () => {
  test.for(Object.entries(WORKING))('on both releases, %s', ([, program]) => {
    const expected = [true, 'stopped', 0];
    expect(outputsOf(OLD, program)).toEqual([expected, expected]);
  });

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
