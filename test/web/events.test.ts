/** `sendEvents` and `eventResponse` over real sockets on loopback. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import { get, type IncomingMessage, type ServerResponse } from 'node:http';
import { connect, createServer as createHttp2Server } from 'node:http2';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import Fastify from 'fastify';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { ClusterNotStartedError, ServiceError } from '../../src/index.ts';
import { type EventOptions, eventResponse, sendEvents, toNode } from '../../src/web/index.ts';
import { LocalNode } from '../support/local-node.ts';
import { serve } from './to-node.fixtures.ts';

const END = 'event: end\ndata: [DONE]\n\n';
const FAILED =
  'event: failed\ndata: {"type":"error","errorText":"The stream has failed.","delivered":"yes"}\n\n';
const FAULT = new Error('the model has failed');

async function* itemsOf(...items: unknown[]) {
  for (const item of items) {
    if (item === FAULT) throw item;
    yield item;
  }
}

const silent = () => new PassThrough({ objectMode: true });

/** Each serves a stream, and answers a rejection with 503. */
const WAYS = {
  sendEvents: (items: AsyncIterable<unknown>, options?: EventOptions) =>
    serve((_, res) => sendEvents(res, items, options).catch(() => res.writeHead(503).end())),
  eventResponse: (items: AsyncIterable<unknown>, options?: EventOptions) =>
    serve(
      toNode(() => eventResponse(items, options).catch(() => new Response('', { status: 503 }))),
    ),
  'eventResponse in Fastify': async (items: AsyncIterable<unknown>, options?: EventOptions) => {
    const app = Fastify({ forceCloseConnections: true });
    app.get('/', () =>
      eventResponse(items, options).catch(() => new Response('', { status: 503 })),
    );
    onTestFinished(() => app.close());
    return await app.listen({ port: 0, host: '127.0.0.1' });
  },
};

describe.each(Object.entries(WAYS))('%s', (_, start) => {
  test('sends each item as JSON, then `end`, with the headers that prevent buffering', async () => {
    const large = 'ä'.repeat(300_000);
    const response = await fetch(await start(itemsOf('a\nb', undefined, [new Date(0)], large)));
    expect(await response.text()).toBe(
      `data: "a\\nb"\n\ndata: null\n\ndata: ["1970-01-01T00:00:00.000Z"]\n\ndata: "${large}"\n\n${END}`,
    );
    expect(Object.fromEntries(response.headers)).toMatchObject({
      'content-type': 'text/event-stream',
      'cache-control': 'no-cache, no-transform',
      'x-accel-buffering': 'no',
    });
  });

  test('rejects at an early failure, and leaves the status and the headers to its caller', async () => {
    const onError = vi.fn();
    const { status, headers } = await fetch(await start(itemsOf(FAULT), { onError }));
    expect([status, headers.get('x-accel-buffering'), onError.mock.calls]).toEqual([503, null, []]);
  });

  test.each([
    [FAULT, 'the model has failed'],
    [new Map([[1, 2]]), 'An item is a Map'],
    [{ output: { tags: new Set([1]) } }, 'The field "tags" of an item is a Set'],
    [1n, 'BigInt'],
  ])(
    'ends with `failed` at %o, reports the cause once, and ends the source',
    async (item, cause) => {
      const [errors, items]: [string[], AsyncGenerator] = [[], itemsOf(1, item, 3)];
      const response = await fetch(
        await start(items, { onError: (error) => errors.push(`${error}`) }),
      );
      expect(await response.text()).toBe(`data: 1\n\n${FAILED}`);
      expect([errors, (await items.next()).done]).toEqual([[expect.stringContaining(cause)], true]);
    },
  );

  test('passes on the code and the message of a `ServiceError`', async () => {
    async function* refused() {
      yield 1;
      throw new ServiceError(402, 'no credit\nleft', { secret: 1 });
    }
    expect(await (await fetch(await start(refused(), { onError() {} }))).text()).toBe(
      'data: 1\n\nevent: failed\ndata: {"type":"error","errorText":"no credit\\nleft","code":402,"delivered":"yes"}\n\n',
    );
  });

  test('lets other work run while its source does no I/O', async () => {
    let hasRun = false;
    async function* rows() {
      yield 'first';
      setImmediate(() => {
        hasRun = true;
      });
      for (let row = 0; row < 100 && !hasRun; row += 1)
        yield Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2);
      yield hasRun;
    }
    expect(await (await fetch(await start(rows()))).text()).toContain(`data: true\n\n${END}`);
  });

  test('ends a silent source when the client leaves, and reports nothing', async () => {
    const [items, onError] = [silent(), vi.fn()];
    items.write(1);
    await (await fetch(await start(items, { onError }))).body?.cancel();
    await expect.poll(() => items.destroyed).toBe(true);
    expect(onError).not.toHaveBeenCalled();
  });

  test('stops reading while the client does not read, and continues afterwards', async () => {
    let count = 0;
    async function* flood() {
      for (; count < 1_000; count++) yield 'x'.repeat(40_000);
    }
    const [response] = await once(get(await start(flood())), 'response');
    const counts: number[] = [];
    await expect.poll(() => counts.push(count) > 1 && counts.at(-2) === count).toBe(true);
    expect(count).toBeLessThan(1_000);
    expect(await text(response)).toHaveLength(1_000 * 40_010 + END.length);
  });
});

test('the preset status 404 of Koa becomes 200', async () => {
  const url = await serve((_, res) =>
    sendEvents(Object.assign(res, { statusCode: 404 }), itemsOf()),
  );
  expect((await fetch(url)).status).toBe(200);
});

test("the event `failed` has `delivered: 'no'` if no replica has got the call", async () => {
  const { cluster } = await LocalNode.start({ nodeName: 'gateway' });
  const url = await serve((_, res) => {
    res.flushHeaders();
    return sendEvents(res, cluster.actors.service('chat').stream('answer'), { onError() {} });
  });
  expect(await (await fetch(url)).text()).toBe(FAILED.replace('yes', 'no'));
});

test('a generator keeps the async context of its request, also after it has waited for the client', async () => {
  const user = new AsyncLocalStorage<string>();
  async function* items() {
    for (let index = 0; index < 3; index++) yield user.getStore();
  }
  const response = await user.run('ann', () => eventResponse(items()));
  expect(await response.text()).toBe(`${'data: "ann"\n\n'.repeat(3)}${END}`);
});

test.each([
  ['is missing', undefined, 'the model has failed'],
  ['throws', () => Promise.reject(new Error('own')), 'onError has thrown'],
])('if `onError` %s, a failure becomes a warning', async (_, onError, message) => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  await (await eventResponse(itemsOf(1, FAULT), { onError })).text();
  await expect
    .poll(() => warn.mock.calls)
    .toEqual([[expect.stringContaining(message), { code: 'CHARTMESH_WEB_FAILED' }]]);
});

test.each([
  ['It failed: Try again', ': It failed: Try again."'],
  ['It failed', ': It failed. Try again."'],
])('the warning about an error with the message "%s" gives its hint once', async (message, end) => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  const error = Object.assign(new ClusterNotStartedError(), { message, hint: 'Try again.' });
  async function* items() {
    yield 1;
    throw error;
  }
  await (await eventResponse(items())).text();
  await expect.poll(() => warn.mock.calls[0]?.[0]).toContain(end);
});

test('a first item that JSON would empty rejects, and ends the source', async () => {
  const items = Readable.from([new Map(), 2]);
  await expect(eventResponse(items)).rejects.toThrow('An item is a Map');
  expect(items.destroyed).toBe(true);
});

test.each([
  ['items', () => eventResponse([1] as never)],
  ['items', () => eventResponse(Promise.resolve(itemsOf()) as never)],
  ['options', () => eventResponse(itemsOf(), (() => {}) as never)],
  ['onError', () => eventResponse(itemsOf(), { onError: 'log' } as never)],
  ['pingMs', () => eventResponse(itemsOf(), { pingMs: 1 } as never)],
  ['response', () => sendEvents({ raw: {} } as never, itemsOf())],
])('a bad value of `%s` rejects with an `InvalidArgumentError`', async (path, call) => {
  await expect(call()).rejects.toMatchObject({ code: 'INVALID_ARGUMENT', path });
});

describe('sendEvents', () => {
  test('keeps the status and the headers that are set, and adds `no-transform`', async () => {
    const type = 'text/event-stream; charset=utf-8';
    const url = await serve((_, res) => {
      res.setHeader('cache-control', 'no-store').setHeader('content-type', type).statusCode = 201;
      void sendEvents(res, itemsOf());
    });
    const { status, headers } = await fetch(url);
    expect([status, headers.get('cache-control'), headers.get('content-type')]).toEqual([
      201,
      'no-store, no-transform',
      type,
    ]);
  });

  test('turns an early failure into `failed` if the headers are already sent', async () => {
    const onError = vi.fn();
    const url = await serve((_, res) =>
      sendEvents(res.writeHead(200), itemsOf(FAULT), { onError }),
    );
    expect([await (await fetch(url)).text(), onError.mock.calls]).toEqual([
      FAILED.replace('yes', 'maybe'),
      [[FAULT]],
    ]);
  });

  test('answers HEAD with the headers, and ends the source without reading it', async () => {
    const iterator = { next: vi.fn(), return: vi.fn() };
    const url = await serve((_, res) =>
      sendEvents(res, { [Symbol.asyncIterator]: () => iterator }),
    );
    const { headers } = await fetch(url, { method: 'HEAD' });
    expect(headers.get('content-type')).toBe('text/event-stream');
    expect([iterator.next.mock.calls, iterator.return.mock.calls]).toEqual([[], [[]]]);
  });

  test.each(['before the call', 'before the first item'])(
    'resolves, and ends the source, if the client leaves %s',
    async (when) => {
      const items = silent();
      let sent: Promise<void> | undefined;
      const url = await serve(async (_, res) => {
        if (when === 'before the call') await once(res.destroy(), 'close');
        sent = sendEvents(res, items);
        res.destroy();
      });
      await expect(fetch(url)).rejects.toThrow('fetch failed');
      await expect.poll(() => items.destroyed).toBe(true);
      await expect(sent).resolves.toBeUndefined();
    },
  );

  test('writes nothing more, and ends the source, if other code ends the response', async () => {
    const [items, onError] = [silent(), vi.fn()];
    const url = await serve((_, res) => {
      void sendEvents(res.on('error', onError), items);
      // A large body keeps the response open after its end.
      res.writeHead(504).end(Buffer.alloc(20_000_000));
      items.write(1);
    });
    expect((await (await fetch(url)).arrayBuffer()).byteLength).toBe(20_000_000);
    await expect.poll(() => items.destroyed).toBe(true);
    expect(onError).not.toHaveBeenCalled();
  });

  test.each([false, true])(
    'delivers each item at once behind `compression`, if the headers were sent early: %s',
    async (isEarly) => {
      type Middleware = (req: IncomingMessage, res: ServerResponse, next: () => void) => void;
      const compress: Middleware = createRequire(import.meta.url)('compression')();
      const items = silent();
      const url = await serve((req, res) =>
        compress(req, res, () => {
          if (isEarly) res.setHeader('content-type', 'text/event-stream').flushHeaders();
          void sendEvents(res, items);
        }),
      );
      items.write(0);
      const { body, headers } = await fetch(url, { headers: { 'accept-encoding': 'gzip' } });
      expect(headers.get('content-encoding')).toBe(isEarly ? 'gzip' : null);
      const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
      for (const index of [0, 1, 2]) {
        expect((await reader?.read())?.value).toBe(`data: ${index}\n\n`);
        items.write(index + 1);
      }
    },
  );

  test.each([
    ['GET', `data: 1\n\n${END}`],
    ['HEAD', ''],
  ])('answers %s over HTTP/2', async (method, body) => {
    const server = createHttp2Server((_, res) => sendEvents(res, itemsOf(1)));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const session = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
    onTestFinished(() => void session.close(() => server.close()));
    const stream = session.request({ ':method': method });
    const [[headers], got] = await Promise.all([once(stream, 'response'), text(stream)]);
    expect([headers['content-type'], got]).toEqual(['text/event-stream', body]);
  });
});
