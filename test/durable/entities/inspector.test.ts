/** Entities in the XState inspector. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { inspect as print } from 'node:util';
import { createWebSocketInspector } from '@statelyai/inspect';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocketServer } from 'ws';
import { assign, createMachine, type InspectionEvent, setup } from 'xstate';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { type ClusterConfig, createCluster } from '../../../src/index.ts';
import { step } from '../../../src/machine.ts';
import { freePort } from '../../support/free-port.ts';

const charge = step(
  async ({ attempt }) => {
    if (attempt === 1) throw new Error('postgres://app:LEAK-error@db/shop is down');
    return { receipt: 'r-1', token: 'LEAK-output' };
  },
  { minDelayMs: 1 },
);
const risk = createMachine({ context: { iban: 'LEAK-child' } });

const machine = setup({ actors: { charge, risk }, actions: { log: () => {} } }).createMachine({
  id: 'order',
  context: ({ input }) => ({ ...(input as object) }),
  initial: 'card',
  states: {
    card: {
      on: {
        pay: {
          target: 'input',
          actions: [
            assign(({ event }) => ({ card: event.card })),
            { type: 'log', params: { apiKey: 'LEAK-params' } },
          ],
        },
      },
    },
    input: {
      invoke: [
        { src: 'charge', input: { password: 'LEAK-input' }, onDone: 'paid' },
        { src: 'risk', onSnapshot: {} },
      ],
    },
    paid: { type: 'final' },
  },
  output: { secret: 'LEAK-result' },
});

async function payOrder(inspect: ClusterConfig['inspect']) {
  const cluster = createCluster();
  const failures: unknown[] = [];
  cluster.events$.subscribe((event) => event.type === 'observer.failed' && failures.push(event));
  const config = { port: await freePort(), host: '127.0.0.1', secretNames: ['nickname'] };
  await cluster.start({ ...config, store: memoryStore(), inspect });
  onTestFinished(() => cluster.stop());
  const orders = entities(cluster, defineKind({ name: 'orders', machine }));
  const order = await orders.create('o-17', { cents: 5, nickname: 'LEAK-context' });
  await order.ask({ type: 'pay', card: 'LEAK-event' });
  await order.result();
  return { order, failures };
}

test('@statelyai/inspect gets the chart, its children and its states, without secrets', async () => {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => server.close());
  await once(server, 'listening');
  const texts: string[] = [];
  server.on('connection', (socket) => socket.on('message', (data) => texts.push(String(data))));
  const { port } = server.address() as AddressInfo;
  const inspector = createWebSocketInspector({ url: `ws://127.0.0.1:${port}` });
  onTestFinished(() => inspector.stop());
  await once(server, 'connection');
  await payOrder(inspector.inspect);

  const got = (type: string) =>
    texts.map((text) => JSON.parse(text)).filter((each) => each.type === `@xstate.${type}`);
  const root = () => got('actor').find(({ name }) => name === 'orders/o-17');
  const own = (type: string) => got(type).filter((each) => each.sessionId === root()?.sessionId);
  const values = () => [...new Set(own('snapshot').map(({ snapshot }) => snapshot.value))];
  await expect.poll(values).toEqual(['card', 'input', 'paid']);
  expect(Object.keys(JSON.parse(root().definition).states)).toEqual(['card', 'input', 'paid']);
  expect(got('actor').filter(({ parentId }) => parentId === root().sessionId)).toHaveLength(2);
  expect(own('event').find(({ event }) => event.type === 'pay').event.card).toBe('[hidden]');
  expect(own('snapshot').at(-1).snapshot).toMatchObject({
    context: { cents: 5, nickname: '[hidden]', card: '[hidden]' },
    output: { secret: '[hidden]' },
  });
  expect(texts.join()).toContain('r-1');
  expect(texts.filter((text) => text.includes('LEAK'))).toEqual([]);
});

test('no secret can be reached from an inspection event of any type', async () => {
  const events: InspectionEvent[] = [];
  await payOrder((event) => events.push(event));
  const { rootId } =
    events.find(({ actorRef }) => Reflect.get(actorRef, 'id') === 'orders/o-17') ?? {};
  const own = events.filter((event) => event.rootId === rootId);
  expect([...new Set(own.map(({ type }) => type))].sort()).toEqual([
    ...['@xstate.action', '@xstate.actor', '@xstate.event'],
    ...['@xstate.microstep', '@xstate.snapshot'],
  ]);
  const all = own.map((event) => [event, event.actorRef.getSnapshot()]);
  const text = print(all, { depth: null, maxArrayLength: null, showHidden: true, getters: true });
  expect(text).toContain('is down');
  expect(text.match(/LEAK-\w+/g)).toBeNull();
});

test('an observer that changes what it gets, and throws, does not affect the entity', async () => {
  const { order, failures } = await payOrder((event) => {
    if (Reflect.get(event.actorRef, 'id') !== 'orders/o-17') return;
    if (event.type === '@xstate.snapshot') Reflect.get(event.snapshot, 'context').cents = 0;
    throw new Error('a broken observer');
  });
  expect(await order.snapshot()).toMatchObject({
    value: 'paid',
    context: { cents: 5, card: 'LEAK-event' },
  });
  expect(failures).toHaveLength(1);
});

test('the inspector gets the chart of the lease, named after its store', async () => {
  const states = new Set<unknown>();
  await payOrder((event) => {
    if (event.type === '@xstate.snapshot' && Reflect.get(event.actorRef, 'id') === 'lease:memory')
      states.add(Reflect.get(event.snapshot, 'value'));
  });
  expect([...states]).toEqual(['joining', 'serving']);
});

test("secrets of the context and of a step's input are hidden where an error quotes them, also after the step has ended", async () => {
  const refuse = step(() => Promise.reject(new Error('LEAK-1 may not use LEAK-2')), { retries: 0 });
  const keep = assign(({ event }) => ({ lastError: event.error.message }));
  const login = createMachine(
    {
      context: { iban: 'LEAK-1' },
      initial: 'checking',
      states: {
        checking: {
          invoke: {
            src: 'refuse',
            input: { pin: 'LEAK-2' },
            onError: { target: 'refused', actions: keep },
          },
        },
        refused: { after: { 1: 'closed' } },
        closed: { type: 'final' },
      },
    },
    { actors: { refuse } },
  );
  const events: InspectionEvent[] = [];
  const cluster = createCluster();
  const config = { port: await freePort(), host: '127.0.0.1', store: memoryStore() };
  await cluster.start({ ...config, logger: false, inspect: (event) => events.push(event) });
  onTestFinished(() => cluster.stop());
  await (
    await entities(cluster, defineKind({ name: 'logins', machine: login })).create('a')
  ).result();
  const { rootId } =
    events.find(({ actorRef }) => Reflect.get(actorRef, 'id') === 'logins/a') ?? {};
  const own = events.filter((event) => event.rootId === rootId);
  const all = own.map((event) => [event, event.actorRef.getSnapshot()]);
  const text = print(all, { depth: null, maxArrayLength: null });
  expect(text).toContain("lastError: '[hidden] may not use [hidden]'");
  expect(text.match(/.*LEAK.*/g)).toBeNull();
});
