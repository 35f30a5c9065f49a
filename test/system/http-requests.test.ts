/** How a shutdown drains real HTTP servers. Its clock moves only when a test advances it. */
import { once } from 'node:events';
import * as http from 'node:http';
import * as http2 from 'node:http2';
import * as https from 'node:https';
import * as net from 'node:net';
import { setImmediate } from 'node:timers/promises';
import * as tls from 'node:tls';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Clock } from '../../src/ports.ts';
import { systemClock } from '../../src/system/clock.ts';
import { HttpRequests } from '../../src/system/http/requests.ts';
import { HttpTraffic } from '../../src/system/http/traffic.ts';
import { CertificateAuthority } from '../support/certificate-authority.ts';
import { HOST, listen, plain } from './http-requests.fixtures.ts';

const {
  key,
  cert,
  ca: [ca],
} = new CertificateAuthority().issue('shop', 'IP:127.0.0.1');
const GET = 'GET / HTTP/1.1\r\nHost: shop\r\n\r\n';
const LARGE = Buffer.alloc(20_000_000);
const ignore = () => {};

function shutdown(node = { hasWork: false }) {
  let [nowMs, onPause] = [0, ignore];
  const clock: Clock = {
    ...systemClock,
    now: () => nowMs,
    setTimeout(fire) {
      onPause();
      return systemClock.setTimeout(fire, 1);
    },
  };
  const requests = new HttpRequests(
    clock,
    () => 0,
    () => node.hasWork,
  );
  onTestFinished(() => {
    nowMs += 4_000;
    requests.close();
  });
  let drained: Promise<number> | undefined;
  const drain = () => (drained ??= requests.drain(nowMs + 4_000, { closesServers: true }));
  /** Drains at this time. Resolves to 'waits', or to the number of requests that are cut off. */
  const at = (ms: number) => {
    nowMs = ms;
    const paused = new Promise((resolve) => {
      onPause = () => resolve('waits');
    });
    return Promise.race([paused, drain()]);
  };
  const advance = (ms: number) => {
    nowMs += ms;
  };
  return { requests, at, drain, advance };
}

const secure = (port: number) => tls.connect({ port, host: HOST, ca, ALPNProtocols: ['http/1.1'] });

describe.for([
  ['node:http', () => http.createServer(), plain],
  ['node:https', () => https.createServer({ key, cert }), secure],
  ['`allowHTTP1`', () => http2.createSecureServer({ key, cert, allowHTTP1: true }), secure],
] as const)('with %s', ([, create, dial]) => {
  async function connected() {
    const server: net.Server = create();
    const client: net.Socket = dial(await listen(server)).on('error', ignore);
    onTestFinished(() => void client.destroy());
    const [accepted] = await once(server, dial === plain ? 'connection' : 'secureConnection');
    const request = async (text = GET): Promise<http.ServerResponse> => {
      client.write(text);
      return (await once(server, 'request'))[1];
    };
    const answer = async (response: http.ServerResponse) => {
      const [[data]] = await Promise.all([once(client, 'data'), once(response.end(), 'close')]);
      return String(data).toLowerCase();
    };
    return { server, client, accepted: accepted as net.Socket, request, answer };
  }

  test.for(['opened', 'used'])(
    'a request on a connection that was just %s is answered with `connection: close`',
    async (past) => {
      const [{ at, drain }, { server, request, answer }] = [shutdown(), await connected()];
      if (past === 'used') await answer(await request());
      expect([await at(0), await at(499), server.listening]).toEqual(['waits', 'waits', false]);
      const response = await request();
      expect(await at(3_999)).toBe('waits');
      expect(await answer(response)).toContain('connection: close');
      expect(await drain()).toBe(0);
    },
  );

  test('while a node has work, a server keeps listening until its first request', async () => {
    const [{ at }, { server, request }] = [shutdown({ hasWork: true }), await connected()];
    expect([await at(0), server.listening]).toEqual(['waits', true]);
    await request();
    await expect.poll(() => server.listening).toBe(false);
  });

  test('a connection that has been idle for 500 ms is closed without a wait', async () => {
    const [{ at }, { client, request, answer }] = [shutdown(), await connected()];
    await answer(await request());
    expect(await at(500)).toBe(0);
    await expect.poll(() => client.closed).toBe(true);
  });

  test('a response that insists on keep-alive does not extend the wait', async () => {
    const [{ at }, { request, answer }] = [shutdown(), await connected()];
    expect([await at(0), await at(400)]).toEqual(['waits', 'waits']);
    await answer((await request()).setHeader('connection', 'keep-alive'));
    expect(await at(500)).toBe(0);
  });

  test('a response that has ended is sent completely to a slow reader', async () => {
    const [{ at, drain }, { client, request }] = [shutdown(), await connected()];
    (await request()).end(LARGE);
    expect([await at(0), await at(3_999)]).toEqual(['waits', 'waits']);
    const received = Buffer.concat(await client.toArray());
    expect([received.length - received.indexOf(0), await drain()]).toEqual([20_000_000, 0]);
  });

  test('a response that is still unsent at the deadline counts as cut off', async () => {
    const [{ at }, { request }] = [shutdown(), await connected()];
    (await request()).end(LARGE);
    expect([await at(0), await at(4_000)]).toEqual(['waits', 1]);
  });

  test('a request with incomplete headers gets 500 ms, and is then reported', async () => {
    const [{ at, requests }, { client, accepted }] = [shutdown(), await connected()];
    client.write('GET / HT');
    await expect.poll(() => accepted.bytesRead).toBe(8);
    expect([await at(1_000), await at(1_500), requests.uncertainCount]).toEqual(['waits', 0, 1]);
  });

  test('an upgraded connection stays open, and causes no wait', async () => {
    const [{ at }, { server, client, accepted }] = [shutdown(), await connected()];
    client.write('GET / HTTP/1.1\r\nHost: shop\r\nConnection: upgrade\r\nUpgrade: chat\r\n\r\n');
    await once(server, 'upgrade');
    accepted.write('HTTP/1.1 101 Switching Protocols\r\n\r\n');
    expect([await at(0), accepted.destroyed]).toEqual([0, false]);
  });

  test('a connection that has closed with pipelined requests causes no wait', async () => {
    const [{ at }, { client, request }] = [shutdown(), await connected()];
    const response = await request(GET + GET);
    client.destroy();
    await once(response, 'close');
    expect(await at(0)).toBe(0);
  });

  test('a wrapped `close` is called once, and spares connections even if it closes later', async () => {
    const [{ at, drain }, { server, request, answer }] = [shutdown(), await connected()];
    await answer(await request());
    const close = server.close.bind(server);
    let calls = 0;
    Object.assign(server, { close: () => (calls += 1) });
    expect([await at(0), await at(100), calls]).toEqual(['waits', 'waits', 1]);
    close();
    expect(await answer(await request())).toContain('200 ok');
    expect([await drain(), Object.hasOwn(server, 'closeIdleConnections')]).toEqual([0, false]);
  });
});

test('an idle connection is closed after 500 ms although another request still runs', async () => {
  const [{ at }, server] = [shutdown(), http.createServer()];
  const port = await listen(server);
  const [idle, busy] = [plain(port).resume(), plain(port)];
  onTestFinished(() => void busy.destroy());
  idle.write(GET);
  await once((await once(server, 'request'))[1].end(), 'close');
  busy.write(GET);
  await once(server, 'request');
  expect([await at(0), await at(500)]).toEqual(['waits', 'waits']);
  await expect.poll(() => idle.closed).toBe(true);
});

test('connections that are queued when the stop begins are accepted and answered', async () => {
  const [{ drain }, server] = [shutdown(), http.createServer((_, response) => response.end())];
  const port = await listen(server);
  const answers = Array.from({ length: 20 }, () => plain(port).end(GET).toArray().then(String));
  await once(server, 'connection');
  expect(await Promise.all([drain(), ...answers])).toEqual([
    0,
    ...Array(20).fill(expect.stringContaining('200 OK')),
  ]);
});

test('an old connection of a pool can still be used after the recent one has closed', async () => {
  const { at, advance, drain } = shutdown();
  const server = http.createServer((_, response) => response.end());
  const port = await listen(server);
  const [old, recent] = [plain(port), plain(port)];
  const call = (client: net.Socket) => {
    client.write(GET);
    return once(client, 'data').then(String);
  };
  await call(old);
  advance(2_000);
  await call(recent);
  expect(await at(2_000)).toBe('waits');
  await Promise.all([call(recent), once(recent, 'close')]);
  expect(await at(2_499)).toBe('waits');
  expect([await call(old), await drain()]).toEqual([expect.stringContaining('200 OK'), 0]);
});

test('a connection in its TLS handshake gets 500 ms', async () => {
  const [{ at }, server] = [shutdown(), https.createServer({ key, cert })];
  const client = plain(await listen(server));
  onTestFinished(() => void client.destroy());
  await once(server, 'connection');
  expect([await at(0), await at(499), await at(500)]).toEqual(['waits', 'waits', 0]);
});

test('a TCP server stays open, and its connections cause no wait', async () => {
  const [{ at }, server] = [shutdown(), net.createServer()];
  const client = plain(await listen(server));
  onTestFinished(() => void client.destroy());
  await once(server, 'connection');
  expect([await at(0), server.listening]).toEqual([0, true]);
});

test('without `socket.server`, a server is closed once it has had a request', async () => {
  const [{ at, drain }, server] = [shutdown(), http.createServer()];
  server.on('connection', (socket) => Reflect.deleteProperty(socket, 'server'));
  plain(await listen(server))
    .resume()
    .write(GET);
  const [, response] = await once(server, 'request');
  expect([await at(0), server.listening]).toEqual(['waits', false]);
  response.end();
  expect(await drain()).toBe(0);
});

describe.for([
  ['http', () => http2.createServer()],
  ['https', () => http2.createSecureServer({ key, cert })],
] as const)('with HTTP/2 over %s', ([scheme, create]) => {
  function sessionOver(socket: net.Socket) {
    const createConnection = () =>
      scheme === 'http' ? socket : tls.connect({ socket, host: HOST, ca, ALPNProtocols: ['h2'] });
    const session = http2.connect(`${scheme}://${HOST}`, { createConnection });
    onTestFinished(() => session.destroy());
    return session;
  }

  async function requested(headers: http2.OutgoingHttpHeaders = {}) {
    const server = create();
    const session = sessionOver(plain(await listen(server)));
    const request = session.on('error', ignore).request(headers).on('error', ignore);
    const stream: http2.ServerHttp2Stream = (await once(server, 'stream'))[0].on('error', ignore);
    return { server, session, request, stream };
  }

  test('the client gets GOAWAY, and then all of a large response without a length', async () => {
    const [{ at, drain }, { session, request, stream }] = [shutdown(), await requested()];
    await Promise.all([once(session, 'goaway'), at(0)]);
    expect(await at(1_000)).toBe('waits');
    stream.end(LARGE.subarray(0, 2_000_000));
    expect([await at(2_000), await at(3_999)]).toEqual(['waits', 'waits']);
    expect([Buffer.concat(await request.toArray()).length, await drain()]).toEqual([2_000_000, 0]);
  });

  /** A client that has received a response of this size, and does not close its connection. */
  async function lingering(bytes: number) {
    const [stop, server] = [shutdown(), create()];
    const target = await listen(server);
    const far = net.connect({ port: target, host: HOST, allowHalfOpen: true }).on('error', ignore);
    onTestFinished(() => void far.destroy());
    const proxy = net.createServer((near) => {
      near.on('error', ignore).pipe(far, { end: false }).pipe(near);
      // Otherwise TLS would tell the server that the client closes.
      server.once('stream', (stream) => stream.on('close', () => near.unpipe(far)));
    });
    const session = sessionOver(plain(await listen(proxy))).on('error', ignore);
    const received = session.request().toArray();
    const [stream] = await once(server, 'stream');
    stream.end(LARGE.subarray(0, bytes));
    await Promise.all([received, stop.drain(), once(far, 'end')]);
    return { ...stop, far };
  }

  test('the exit waits until the client of a download has closed its connection', async () => {
    const { requests, far } = await lingering(200_000);
    const awaited = requests.awaitDownloads(4_000);
    expect(await Promise.race([awaited, setImmediate('waits')])).toBe('waits');
    far.end();
    expect(await awaited).toBe(0);
  });

  test('an idle client that has had time to receive its download does not delay the exit', async () => {
    const { requests, advance } = await lingering(100_000);
    advance(500);
    expect(await requests.awaitDownloads(4_000)).toBe(0);
  });

  test.for([
    [2_000_000, 1],
    [1_000, 0],
  ] as const)('if a client of %i bytes never closes, %i is reported', async ([bytes, count]) => {
    const { requests, advance } = await lingering(bytes);
    const awaited = requests.awaitDownloads(4_000);
    advance(4_000);
    expect(await awaited).toBe(count);
  });

  test.for([
    [{ 'Content-Length': 9 }, 4_000, 1],
    [{ 'content-type': 'text/csv' }, 500, 1],
    [{ 'content-type': 'application/x-ndjson' }, 500, 0],
    [{ 'content-type': 'application/grpc+proto' }, 500, 0],
  ] as const)('a response with %j gets %i ms, and %i is reported', async ([headers, ms, count]) => {
    const [{ at, requests }, { stream }] = [shutdown(), await requested()];
    stream.respond(headers);
    expect([await at(0), await at(ms - 1)]).toEqual(['waits', 'waits']);
    expect(Number(await at(ms)) + requests.uncertainCount).toBe(count);
  });

  test('while a node has work, the server and a session from this host stay open, and further calls cause no wait', async () => {
    const node = { hasWork: true };
    const [{ requests, at, drain }, server] = [shutdown(node), create()];
    const session = sessionOver(plain(await listen(server))).on('error', ignore);
    const call = async (): Promise<http2.ServerHttp2Stream> => {
      session.request().on('error', ignore).resume();
      return (await once(server, 'stream'))[0].on('error', ignore);
    };
    const first = await call();
    expect(await at(0)).toBe('waits');
    const second = await call();
    first.respond({}, { endStream: true });
    expect([await drain(), server.listening, session.closed]).toEqual([0, true, false]);

    node.hasWork = false;
    const drained = requests.drain(4_000, { closesServers: true });
    await once(session, 'goaway');
    expect([server.listening, requests.finiteCount]).toEqual([false, 1]);
    second.respond({}, { endStream: true });
    expect(await drained).toBe(0);
  });

  test('while a node has work, a client on another host gets GOAWAY at once', async () => {
    const [{ at }, { server, stream }] = [shutdown({ hasWork: true }), await requested()];
    // macOS has no second loopback address from which to connect.
    server.once(scheme === 'http' ? 'connection' : 'secureConnection', (socket) =>
      Object.defineProperty(socket, 'remoteAddress', { value: '192.0.2.1' }),
    );
    const other = sessionOver(plain((server.address() as net.AddressInfo).port));
    other.on('error', ignore).request().on('error', ignore);
    (await once(server, 'stream'))[0].on('error', ignore);
    await Promise.all([once(other, 'goaway'), at(0)]);
    expect([server.listening, stream.session?.closed]).toEqual([true, false]);
  });

  test('the server stays open while an HTTP/1 request is expected or runs, and closes afterwards', async () => {
    const [{ at }, { server, session }] = [shutdown(), await requested()];
    const gateway = http.createServer();
    const client = plain(await listen(gateway)).resume();
    await once(gateway, 'connection');
    expect([await at(0), server.listening]).toEqual(['waits', true]);
    client.write(GET);
    const [, response] = await once(gateway, 'request');
    expect([await at(1_000), server.listening]).toEqual(['waits', true]);
    response.end();
    await once(session, 'goaway');
    expect(server.listening).toBe(false);
  });

  test('an event stream causes no wait', async () => {
    const [{ at }, { stream }] = [shutdown(), await requested()];
    stream.respond({ 'Content-Type': 'text/event-stream' });
    expect(await at(0)).toBe(0);
  });

  test('a requested event stream that has sent nothing gets 500 ms, and is not reported', async () => {
    const { at, requests } = shutdown();
    await requested({ accept: 'text/event-stream' });
    expect([await at(0), await at(500), requests.uncertainCount]).toEqual(['waits', 0, 0]);
  });

  test('an unanswered gRPC call gets 500 ms, and is then reported', async () => {
    const { at, requests } = shutdown();
    await requested({ ':method': 'POST', 'content-type': 'application/grpc' });
    expect([await at(0), await at(500), requests.uncertainCount]).toEqual(['waits', 0, 1]);
  });

  test('closed connections and servers are forgotten', async () => {
    const traffic = new HttpTraffic(systemClock);
    onTestFinished(() => traffic.close());
    const { servers, handshakes, sessions, streams } = traffic;
    const sizes = () => [servers, handshakes, sessions, streams].map(({ size }) => size);
    const { server, session } = await requested();
    const silent = plain((server.address() as net.AddressInfo).port);
    await expect.poll(sizes).toEqual([1, 1, 1, 1]);
    silent.destroy();
    session.destroy();
    server.close();
    await expect.poll(sizes).toEqual([0, 0, 0, 0]);
  });
});
