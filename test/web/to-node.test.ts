/** Real sockets on loopback: `toNode`, and a handler on a guest. */
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { json, text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { systemClock } from '../../src/system/clock.ts';
import { toNode } from '../../src/web/index.ts';
import { serve } from './to-node.fixtures.ts';

test.each([
  ['nobody', async () => undefined],
  ['a parser of JSON', json],
  ['a parser of text', text],
])(
  '`toNode` passes the handler the Node.js request, and the body after %s has read it',
  async (_, parse) => {
    const listener = toNode(async (got, req: IncomingMessage & { user: string }) =>
      Response.json([req.user, await got.json()], { status: 201 }),
    );
    const url = await serve(async (req, res) => {
      await listener(Object.assign(req, { body: await parse(req), user: 'ann' }), res);
    });
    const response = await fetch(url, { method: 'POST', body: '{"a":"ä"}' });
    expect([response.status, await response.json()]).toEqual([201, ['ann', { a: 'ä' }]]);
  },
);

test('a client that disconnects ends the stream', async () => {
  let isCancelled = false;
  const body = new ReadableStream({
    start: (controller) => controller.enqueue(new Uint8Array(1)),
    cancel() {
      isCancelled = true;
    },
  });
  const sending = request(await serve(toNode(async () => new Response(body)))).end();
  const [response] = await once(sending, 'response');
  response.destroy();
  await expect.poll(() => isCancelled).toBe(true);
});

test('a reader that reads nothing gets no more data, and loses its socket after 30 s', async () => {
  const timers = new Map<() => void, number>();
  const clock = {
    ...systemClock,
    setTimeout: (fire: () => void, ms: number) => timers.set(fire, ms) && fire,
    clearTimeout: (fire: unknown) => void timers.delete(fire as () => void),
  };
  let megabytes = 0;
  let isCancelled = false;
  const body = new ReadableStream({
    pull(controller) {
      megabytes += 1;
      if (megabytes > 200) controller.close();
      else controller.enqueue(new Uint8Array(1_000_000));
    },
    cancel() {
      isCancelled = true;
    },
  });
  const sending = request(await serve(toNode(async () => new Response(body), { clock }))).end();
  const [response] = await once(sending, 'response');
  onTestFinished(() => void response.destroy());
  await expect.poll(() => [...timers.values()]).toEqual([30_000]);
  for (const fire of timers.keys()) fire();
  await expect.poll(() => isCancelled).toBe(true);
  expect(megabytes).toBeLessThan(100);
});

test('`toNode` writes a large frame in parts of 64 KiB, and gives the reader a new timeout for each part', async () => {
  const waits: number[] = [];
  const clock = {
    ...systemClock,
    setTimeout: (_: unknown, ms: number) => waits.push(ms),
    clearTimeout: () => {},
  };
  const frame = Buffer.alloc(1_000_000, 'abcdefg');
  const listener = toNode(async () => new Response(frame), { clock });
  const sizes: number[] = [];
  const url = await serve((req, res) => {
    const write = res.write.bind(res);
    res.write = (part: Uint8Array) => sizes.push(part.length) > 0 && write(part);
    void listener(req, res);
  });
  expect(await (await fetch(url)).text()).toBe(frame.toString());
  expect(Math.max(...sizes)).toBe(65_536);
  expect(waits.length).toBeGreaterThanOrEqual(15);
});

test.each([
  ['shop.example:8080', '/api/ask?a=1', 'http://shop.example:8080/api/ask?a=1'],
  ['[::1]:3000', '/api/ask', 'http://[::1]:3000/api/ask'],
  ['shop.example', '//other.example/ask', 'http://shop.example//other.example/ask'],
  ['shop.example', 'http://other.example/api/ask', 'http://shop.example/api/ask'],
  ['shop.example/admin?', '/api/ask', 'http://localhost/api/ask'],
  ['ann@shop.example', '/api/ask', 'http://localhost/api/ask'],
  ['shop.example:99999', '/api/ask', 'http://localhost/api/ask'],
])('`toNode` turns the `Host` %s and the path %s into the URL %s', async (host, path, expected) => {
  const url = await serve(toNode(async (given) => new Response(given.url)));
  const headers = { host, 'x-forwarded-host': 'other.example', 'x-forwarded-proto': 'https' };
  const [response] = await once(request(url, { path, headers }).end(), 'response');
  expect(await text(response)).toBe(expected);
});

test('the signal of each answered request aborts with an AbortError', async () => {
  const requests: Request[] = [];
  const url = await serve(toNode(async (given) => new Response(`${requests.push(given)}`)));
  for (const count of ['1', '2']) expect(await (await fetch(url)).text()).toBe(count);
  await expect
    .poll(() => requests.map(({ signal }) => signal.reason?.name))
    .toEqual(['AbortError', 'AbortError']);
});
