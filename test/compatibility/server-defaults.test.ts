/**
 * The programs for 0.7.0 that are most likely to be broken by today's `toNode`, stop after a signal,
 * reports of gaps, and version of msgpackr.
 */
import { expect, onTestFinished, test } from 'vitest';
import { Member } from './member.ts';
import { outputsOf, resultsOf } from './outputs.ts';
import { describeRelease } from './release.ts';

const OLD = '0.7.0';

/** `caller` is the code of a function that returns the caller's id. */
const application = (caller: string, config = '') => `
import { once } from 'node:events';
import { createServer } from 'node:http';
import { rooms } from 'chartmesh/sharding';
import { createTestCluster } from 'chartmesh/testing';
import { expose, toNode, web } from 'chartmesh/web';
import { assign, createMachine } from 'xstate';
const cluster = createTestCluster();
await cluster.start({ host: '127.0.0.1', port: 0, logger: false, nodeName: 'a', ${config} });
const machine = createMachine({
  context: { text: '' },
  on: { write: { actions: assign({ text: ({ context }) => context.text + '😀'.repeat(30_000) }) } },
});
const notes = rooms(cluster, { name: 'notes', machine });
await notes.create('n');
const api = web({
  caller: async (...args) => ({ id: await (${caller})(...args) }),
  onError() {},
  kinds: {
    notes: expose(notes, { read: () => true, send: () => true, events: { write: null }, view: ({ context }) => context }),
  },
});
let server;
const listen = (listener) => once((server = createServer(listener)).listen(0, '127.0.0.1'), 'listening');
const post = (path, body) =>
  fetch('http://127.0.0.1:' + server.address().port + path, {
    method: 'POST',
    headers: { 'content-type': 'application/json', user: 'ann' },
    body: JSON.stringify(body),
  });
`;

/** Sends one event, whose answer is too long for one write. `middleware` runs before the handler. */
const exchange = (caller: string, middleware = '') => `${application(caller)}
await listen(async (req, res) => {
  ${middleware}
  await toNode(api)(req, res);
});
const response = await post('/ask', { kind: 'notes', key: 'n', once: '1', event: { type: 'write' } });
const { caller, state } = await response.json();
const result = [response.status, caller, state?.context.text === '😀'.repeat(30_000)];
server.close().closeAllConnections();
await cluster.stop();
`;
const BY_HEADER = "({ headers }) => headers.get('user')";

/** The application's own route also ends in `/watch`, and is still streaming at the signal. */
const STOP_BEHIND_HONO = `${application(BY_HEADER, 'stopOnSignals: true')}
import { getRequestListener } from '@hono/node-server';
import { Hono } from 'hono';
import { streamText } from 'hono/streaming';
const result = [];
process.on('exit', (code) => console.log(JSON.stringify([...result, code])));
const app = new Hono();
app.post('/live/*', (c) => api(c.req.raw));
app.post('/videos/watch', (c) => streamText(c, async (stream) => {
  await stream.write('first');
  await stream.sleep(1_000);
  result.push('answered while ' + cluster.getStatus());
}));
await listen(getRequestListener(app.fetch));
const page = await post('/live/watch', { entities: [{ kind: 'notes', key: 'n' }], client: 'c' });
page.text().catch(() => {});
const video = await post('/videos/watch', {});
video.text().catch(() => {});
process.kill(process.pid, 'SIGTERM');
`;

/**
 * The stop waits for the answer to an ask. Meanwhile the server gets its first request, which provides
 * that answer, but whose own response never ends.
 */
const ENDLESS_FIRST_REQUEST = `
import { once } from 'node:events';
import { createServer } from 'node:http';
import { rooms } from 'chartmesh/sharding';
import { createTestCluster } from 'chartmesh/testing';
import { assign, createMachine } from 'xstate';
const cluster = createTestCluster();
await cluster.start({ host: '127.0.0.1', port: 0, nodeName: 'a', stopOnSignals: true, leaveTimeoutMs: 50_000 });
const result = [];
process.on('exit', (code) => console.log(JSON.stringify([...result, cluster.getStatus(), code])));
let answer;
const machine = createMachine({
  entry: ({ self }) => void (answer = () => self.send({ type: 'answer' })),
  on: {
    wait: { actions: assign({ caller: ({ event }) => event.replyTo }) },
    answer: { actions: ({ context }) => context.caller.send('answered') },
  },
});
const room = await rooms(cluster, { name: 'games', machine }).create('g');
room.ask({ type: 'wait' }, { timeoutMs: 50_000 }).then((reply) => result.push(reply));
const server = createServer(() => answer()).listen(0, '127.0.0.1');
await once(server, 'listening');
const url = 'http://127.0.0.1:' + server.address().port;
const { unsubscribe } = cluster.actor.subscribe((state) => {
  if (!state.matches('stopping')) return;
  unsubscribe();
  fetch(url).catch(() => {});
});
process.kill(process.pid, 'SIGTERM');
`;

/** The subscriber on n3 starts right after `end` has ended the publisher on n2. */
const lateSubscriber = (end: string) => `
import { createSimulation } from 'chartmesh/testing';
const cache = new Map();
let gaps = 0;
const onStart = ({ name, cluster }) => {
  if (name !== 'n3') return;
  cluster.topic('prices').messages$.subscribe((price) => cache.set('tea', price));
  cluster.topic('prices').gaps$.subscribe(() => ((gaps += 1), cache.clear()));
};
const sim = createSimulation({ seed: 1, nodes: 3, onStart });
for (const name of ['n1', 'n2']) sim.start(name);
await sim.advance(3_000);
sim.node('n2').cluster.topic('prices').publish(1);
await sim.advance(10_000);
${end};
sim.start('n3');
await sim.advance(40_000);
sim.node('n1').cluster.topic('prices').publish(2);
await sim.advance(1_000);
const result = { price: cache.get('tea'), gaps };
`;

describeRelease(OLD, 'a server, on today’s build and on release', () => {
  test.each([
    [
      '`caller` reads the body of a clone',
      'n',
      'async (request) => (await request.clone().json()).key',
      '',
    ],
    [
      '`caller` copies a clone with other headers',
      'n',
      'async (request) => (await new Request(request.clone(), { headers: {} }).json()).key',
      '',
    ],
    [
      '`caller` copies the headers and the signal',
      'ann',
      "({ url, headers, signal }) => new Request(url, { headers, signal }).headers.get('user')",
      '',
    ],
    [
      '`caller` clones the request with the method of `Request.prototype`',
      'n',
      'async (request) => (await Request.prototype.clone.call(request).json()).key',
      '',
    ],
    [
      '`caller` calls the constructor of the request',
      'ann',
      "({ constructor, url, headers }) => new constructor(url, { headers }).headers.get('user')",
      '',
    ],
    [
      'middleware has parsed the body and named the user',
      'bob',
      '(_, req) => req.user',
      "Object.assign(req, { user: 'bob', body: JSON.parse(Buffer.concat(await req.toArray())) });",
    ],
    [
      'middleware copies each chunk of the response',
      'ann',
      BY_HEADER,
      'const { write } = res; res.write = (chunk) => write.call(res, Buffer.from(chunk));',
    ],
  ])('`toNode` delivers an event and its long answer if %s', (_, id, caller, middleware) => {
    const expected = [200, id, true];
    expect(resultsOf(OLD, exchange(caller, middleware))).toEqual([expected, expected]);
  });

  test('behind Hono, a stop waits for the application’s own response at `/watch` beside a page’s stream', () => {
    const expected = ['answered while running', 0];
    expect(outputsOf(OLD, STOP_BEHIND_HONO)).toEqual([expected, expected]);
  });

  test('the process exits with 0 although a server’s first request arrives during the stop and never ends', () => {
    const expected = ['answered', 'stopped', 0];
    expect(outputsOf(OLD, ENDLESS_FIRST_REQUEST)).toEqual([expected, expected]);
  });

  test.each([
    ['has stopped', "await sim.settle(sim.node('n2').cluster.stop())", 0],
    ['has been killed', "sim.kill('n2')", 0],
    ['has gone silent', "sim.freeze('n2')", 1],
  ])(
    'a cache that is cleared at each gap gets later messages, if its node starts just after a publisher %s',
    (_, end, gapsToday) => {
      expect(resultsOf(OLD, lateSubscriber(end))).toEqual([
        { price: 2, gaps: 0 },
        { price: 2, gaps: gapsToday },
      ]);
    },
  );

  test.for([
    [OLD, 'today'],
    ['today', OLD],
  ] as const)(
    'a node of %s sends non-ASCII metadata to a node of %s, and refuses a lone surrogate in it',
    async ([from, to]) => {
      const common = { clusterSecret: 'a secret of both builds', joinTimeoutMs: 30_000 };
      const metadata = { short: 'é😀', long: '😀'.repeat(50) };
      const sender = await Member.start(from, { ...common, nodeName: 'a', metadata });
      onTestFinished(() => sender.kill());
      const receiver = await Member.start(to, { ...common, nodeName: 'b', seeds: [sender.id] });
      onTestFinished(() => receiver.kill());
      const seen = () =>
        receiver.run(async ({ cluster, until }) => {
          const [node] = await until(cluster.connectedNodes$, ({ length }) => length === 1);
          return node?.metadata;
        });
      expect(await seen()).toEqual(metadata);
      const refusal = await sender.run(({ cluster }) => {
        cluster.setMetadata({ short: '😀!' });
        try {
          return cluster.setMetadata({ short: '😀'.slice(0, 1) });
        } catch (error) {
          return String(error);
        }
      });
      expect(refusal).toContain('unpaired surrogate');
      await expect.poll(seen).toMatchObject({ short: '😀!' });
    },
  );
});
