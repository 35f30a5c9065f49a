import { once } from 'node:events';
import { Agent, createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import { connect as connectHttp2, createServer as createHttp2Server } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { json, text } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { defineKind, entities, memoryStore } from '../../src/durable/index.ts';
import { createCluster, createGuest } from '../../src/index.ts';
import { toNode } from '../../src/web/index.ts';
import { freePort } from '../support/free-port.ts';
import { order, orderKind } from './orders.ts';
import { serve } from './to-node.fixtures.ts';
import { type Api, apiOn, type Options } from './web-nodes.ts';

const HEADERS = { 'content-type': 'application/json', user: 'ann' };

/** A handler on a guest of one node. */
async function guestOf(kind: typeof orderKind, options?: Options) {
  const [node, port] = [createCluster(), await freePort()];
  await node.start({ nodeName: 'a', host: '127.0.0.1', port, store: memoryStore() });
  onTestFinished(() => node.stop());
  const orders = entities(node, kind);
  await orders.started;
  const guest = await createGuest({ seeds: `a@127.0.0.1:${port}` });
  onTestFinished(() => guest.stop());
  const api = apiOn(guest, options);
  onTestFinished(() => api.close());
  return { api, orders };
}

test('a page can create, ask and watch an entity through a web handler that runs on a guest', async () => {
  const { api, orders } = await guestOf(orderKind);
  const url = await serve(toNode(api));
  const entity = connect<Api>(url, { headers: () => ({ user: 'ann' }) }).entity('orders', 'o-1');
  await entity.create({ cents: 400 });
  expect(await entity.ask({ type: 'add', cents: 20 })).toBe(420);
  const paid = new Promise((resolve) => {
    const { unsubscribe } = entity.subscribe((state) => {
      if (state.matches('open')) orders.get('o-1').send({ type: 'pay' }, { once: 'pay' });
      else resolve([state.value, unsubscribe()]);
    });
  });
  expect(await paid).toEqual([{ paid: 'packing' }, undefined]);
  expect((await orders.get('o-1').snapshot())?.context.intrusions).toBe(0);
});

test('a web handler on a guest treats an entity of another version as unavailable, instead of applying its rules', async () => {
  const errors: unknown[] = [];
  const newer = defineKind({ name: 'orders', machine: order, version: 2 });
  const { api, orders } = await guestOf(newer, { onError: (error) => errors.push(error) });
  await orders.create('o-1', { owner: 'ann', cents: 1 });
  const url = await serve(toNode(api));
  const body = JSON.stringify({ kind: 'orders', key: 'o-1', event: { type: 'pay' }, once: 'a' });
  expect((await fetch(`${url}/ask`, { method: 'POST', headers: HEADERS, body })).status).toBe(503);
  const first = await api.read(new Request(url, { headers: HEADERS }), 'orders', 'o-1');
  expect(first.state).toEqual({ status: 'unavailable' });
  expect(String(errors[0])).toContain('has version 2, and the rules here are for 1');
});

test('the sender of an oversized body receives a 413, and a TRACE request a 400', async () => {
  const url = await serve(toNode((await guestOf(orderKind)).api));
  const statusOf = async (method: string, body: string) => {
    const sending = request(`${url}/ask`, { method, headers: HEADERS });
    sending.write(body);
    const [[response]] = await Promise.all([
      once(sending, 'response'),
      once(sending.end(), 'finish'),
    ]);
    return response.resume().statusCode;
  };
  expect(await statusOf('POST', ' '.repeat(8_000_000))).toBe(413);
  expect(await statusOf('TRACE', '')).toBe(400);
});

test('after `close`, a proxy that keeps its connection alive does not keep the server open', async () => {
  const { api } = await guestOf(orderKind);
  const server = createServer({ keepAliveTimeout: 600_000 }, toNode(api)).listen(0, '127.0.0.1');
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  onTestFinished(() => agent.destroy());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/watch`;
  const watch = async (): Promise<IncomingMessage> => {
    const sending = request(url, { method: 'POST', headers: HEADERS, agent });
    return (await once(sending.end('{"entities":[]}'), 'response'))[0];
  };
  const stream = await watch();
  let isClosed = false;
  api.close();
  server.close(() => {
    isClosed = true;
  });
  expect(await text(stream)).toContain('"bye"');
  expect((await watch()).resume().statusCode).toBe(503);
  await expect.poll(() => isClosed).toBe(true);
});

describe.each(['direct', 'general'])(
  '`toNode` on its %s code path (the direct one serves the result of `web` itself):',
  (path) => {
    const ADD = { kind: 'orders', key: 'o-1', event: { type: 'add', cents: 5 }, once: 'a' };
    const WATCH = JSON.stringify({ entities: [{ kind: 'orders', key: 'o-1' }] });
    type Middleware = (req: IncomingMessage, res: ServerResponse) => unknown;

    async function open(options: Options = {}, middleware: Middleware = () => {}) {
      const { api, orders } = await guestOf(orderKind, options);
      await orders.create('o-1', { owner: 'ann', cents: 0 });
      const listener = toNode(path === 'direct' ? api : (given, req) => api(given, req));
      const served: Promise<void>[] = [];
      const url = await serve(async (req, res) => {
        const waiting = middleware(req, res);
        if (waiting instanceof Promise) await waiting;
        served.push(listener(req, res));
      });
      const begin = (action: string) =>
        request(`${url}/${action}`, { method: 'POST', headers: HEADERS });
      const post = (action: string, body: string | Uint8Array<ArrayBuffer> = JSON.stringify(ADD)) =>
        fetch(`${url}/${action}`, { method: 'POST', headers: HEADERS, body });
      return { orders, served, begin, post, listener };
    }

    test('an answer has a `content-length` header only on the direct path', async () => {
      const response = await (await open()).post('ask');
      expect(await response.json()).toMatchObject({ answer: 5 });
      expect(response.headers.has('content-length')).toBe(path === 'direct');
    });

    test('`caller` gets a complete request, and may read a clone of it', async () => {
      const found: unknown[] = [];
      const caller = async (given: Request) => {
        const { method, body, bodyUsed, signal } = given;
        found.push(given instanceof Request, method, body !== null, bodyUsed, signal.aborted);
        found.push(await given.clone().json(), await given.clone().json());
        return { id: 'ann' };
      };
      const response = await (await open({ caller })).post('ask');
      expect(await response.json()).toMatchObject({ answer: 5 });
      expect(found).toEqual([true, 'POST', true, false, false, ADD, ADD]);
    });

    test('a clone of the request includes the changes that `caller` has made to the headers before cloning', async () => {
      const found: unknown[] = [];
      const caller = (given: Request) => {
        found.push(given.clone().headers.get('user'));
        given.headers.delete('user');
        given.headers.set('role', 'guest');
        const { headers } = given.clone();
        found.push(headers.get('user'), headers.get('role'));
        return { id: 'ann' };
      };
      expect((await (await open({ caller })).post('ask')).status).toBe(200);
      expect(found).toEqual(['ann', null, 'guest']);
    });

    test('`caller` gets an instance of the global `Request` even after that class has been replaced', async () => {
      const caller = (given: Request) => (given instanceof Request ? { id: 'ann' } : null);
      const { post } = await open({ caller });
      vi.stubGlobal('Request', class extends Request {});
      onTestFinished(() => void vi.unstubAllGlobals());
      expect((await post('ask')).status).toBe(200);
    });

    test('a client of HTTP/2 that leaves while `caller` waits keeps no stream open', async () => {
      let leave = async () => {};
      const caller = () => leave().then(() => ({ id: 'ann' }));
      const { listener, post } = await open({ caller, limits: { streamsPerCaller: 1 } });
      const server = createHttp2Server().listen(0, '127.0.0.1');
      await once(server, 'listening');
      const session = connectHttp2(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
      onTestFinished(() => void server.close());
      onTestFinished(() => session.destroy());
      session.request({ ':method': 'POST', ':path': '/watch', ...HEADERS }).end(WATCH);
      const [req, res] = await once(server, 'request');
      req.body = await text(req);
      leave = async () => {
        leave = async () => {};
        session.destroy();
        await once(res, 'close');
      };
      await listener(req, res);
      expect((await post('watch', '{"entities":[],"poll":true}')).status).toBe(200);
    });

    test('a `caller` that consumes the body causes a logged server error', async () => {
      const errors: unknown[] = [];
      const caller = async (given: Request) => ({ id: (await given.text()) && 'ann' });
      const { post } = await open({ caller, onError: (error) => errors.push(error) });
      expect([(await post('ask')).status, errors.length]).toEqual([500, 1]);
    });

    test('middleware that listens for data does not take the body while `caller` waits', async () => {
      let bytes = 0;
      const caller = () => setImmediate({ id: 'ann' }).then(setImmediate);
      const { post } = await open({ caller }, (req) =>
        req.on('data', (chunk) => {
          bytes += chunk.length;
        }),
      );
      expect(await (await post('ask')).json()).toMatchObject({ answer: 5 });
      expect(bytes).toBe(JSON.stringify(ADD).length);
    });

    test('the result of a body parser is used, within the size limit', async () => {
      const { post, begin } = await open({}, async (req) =>
        Object.assign(req, { body: await json(req) }),
      );
      expect(await (await post('ask')).json()).toMatchObject({ answer: 5 });
      const sending = begin('ask');
      sending.write(JSON.stringify({ ...ADD, more: 'x'.repeat(65_536) }));
      expect((await once(sending.end(), 'response'))[0].resume().statusCode).toBe(413);
    });

    test('a body that is not UTF-8 gets a 400, and one that never ends a 408', async () => {
      const { post, begin } = await open({ limits: { bodyMs: 1_000 } });
      const broken = Buffer.from(JSON.stringify({ ...ADD, once: 'ä' }), 'latin1');
      expect((await post('ask', broken)).status).toBe(400);
      const sending = begin('ask');
      onTestFinished(() => void sending.destroy());
      sending.write('{');
      expect((await once(sending, 'response'))[0].resume().statusCode).toBe(408);
    });

    test('a request that is cut off runs no event', async () => {
      const { begin, served, orders } = await open({ limits: { bodyMs: 3_600_000 } });
      const sending = begin('ask').on('error', () => {});
      sending.write(JSON.stringify(ADD));
      await expect.poll(() => served.length).toBe(1);
      sending.destroy();
      await served[0];
      expect((await orders.get('o-1').snapshot())?.context.cents).toBe(0);
    });

    test('middleware can read a stream’s content type with `getHeader`, and the stream ends when its client disconnects', async () => {
      let response: ServerResponse | undefined;
      const { begin, served, post } = await open({ limits: { streamsPerCaller: 1 } }, (_, res) => {
        response = res;
      });
      const [stream] = await once(begin('watch').end(WATCH), 'response');
      expect(response?.getHeader('content-type')).toBe('text/event-stream');
      stream.destroy();
      await served[0];
      expect((await post('watch', '{"entities":[],"poll":true}')).status).toBe(200);
    });

    test('a large frame and a large answer arrive whole, in parts of 64 kB', async () => {
      const sizes: number[] = [];
      const { post } = await open({ limits: { bodyBytes: 1_000_000 } }, (_, res) => {
        const write = res.write.bind(res);
        res.write = (part: Uint8Array) => sizes.push(Buffer.byteLength(part)) > 0 && write(part);
      });
      const note = '€'.repeat(50_000);
      const key = note;
      const poll = await post(
        'watch',
        JSON.stringify({ entities: [{ kind: 'x', key }], poll: true }),
      );
      expect(await poll.text()).toContain(
        `${key}","state":{"status":"missing"}}\n\ndata: {"type":"bye"}`,
      );
      const answer = await post(
        'ask',
        JSON.stringify({ ...ADD, event: { type: 'note', text: note } }),
      );
      expect(await answer.json()).toMatchObject({ state: { context: { note: `ann: ${note}` } } });
      expect(Math.max(...sizes)).toBe(65_536);
    });
  },
);
