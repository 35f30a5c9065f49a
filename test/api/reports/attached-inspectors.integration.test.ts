import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { createWebSocketInspector } from '@statelyai/inspect';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocketServer } from 'ws';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { busyNode, nameOf } from './attached-inspectors.fixtures.ts';

test('an inspector does not keep an ended room in memory', async () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc');
  const { sim, cluster, games } = await busyNode();
  const contexts: WeakRef<object>[] = [];
  cluster.attachInspector((event) => {
    if (event.type === '@xstate.snapshot' && nameOf(event) === 'games/g1')
      contexts.push(new WeakRef(Reflect.get(event.snapshot, 'context')));
  });
  await sim.settle(games.forget('g1'));
  await sim.advance(60_000);
  expect(contexts.length).toBeGreaterThan(0);
  await expect
    .poll(() => {
      collect();
      return contexts.filter((context) => context.deref()).length;
    })
    .toBe(0);
});

test("with `only: ['cluster']`, the last 200 events of the real client show the whole story of a frozen peer, although 400 jobs follow", async () => {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => server.close());
  await once(server, 'listening');
  const received: { name?: string; sessionId: string; snapshot?: { value: unknown } }[] = [];
  server.on('connection', (socket) =>
    socket.on('message', (data) => received.push(JSON.parse(String(data)))),
  );
  const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const client = createWebSocketInspector({ url, maxDeferredEvents: 50_000 });
  onTestFinished(() => client.stop());

  const { sim, cluster } = await busyNode();
  const peer = `peer:${sim.node('n2').cluster.getLocalNodeId()}`;
  const machine = sequence()
    .step('send', () => 1)
    .done();
  const jobs = entities(cluster, defineKind({ name: 'mails', machine }));
  cluster.attachInspector(client.inspect, { only: ['cluster'] });
  sim.freeze('n2');
  await sim.advance(20_000);
  const run = async (n: number) => (await (await jobs.create(`m-${n}`)).result()).outcome;
  const outcomes = await sim.settle(Promise.all(Array.from({ length: 400 }, (_, n) => run(n))));
  expect(outcomes).toEqual(Array(400).fill('done'));
  client.actor('the end');

  await expect.poll(() => received.at(-1)?.name).toBe('the end');
  const kept = received.slice(-200);
  const { sessionId } = kept.find(({ name }) => name === peer) ?? {};
  const states = kept.flatMap((event) =>
    event.sessionId === sessionId && event.snapshot ? [JSON.stringify(event.snapshot.value)] : [],
  );
  expect([...new Set(states)]).toEqual([
    '{"connected":"alive"}',
    '{"connected":"suspect"}',
    '{"disconnected":"waiting"}',
    '{"connecting":"dialing"}',
  ]);
});
