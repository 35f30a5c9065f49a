/** Kinds of `defineKind`: how their entities are created and end, and which events they accept. */
import * as v from 'valibot';
import { describe, expect, onTestFinished, test } from 'vitest';
import { fromTransition, sendTo, setup } from 'xstate';
import {
  defineKind,
  entities,
  InvalidEntityOptionError,
  memoryStore,
} from '../../../src/durable/index.ts';
import { createCluster } from '../../../src/index.ts';
import { askEntity, entity } from '../../../src/machine.ts';
import { freePort } from '../../support/free-port.ts';
import {
  creation,
  deskKind,
  type Event,
  order,
  orderKind,
  refused,
  start,
} from './kinds.fixtures.ts';

describe('an unknown key', () => {
  test('refuses asks, sends and messages, and creates nothing', async () => {
    const { sim, ask, pass, of, letters, context } = await start(orderKind);
    expect(await ask('a', { type: 'pay' })).toMatchObject(refused('not_found'));
    expect(await pass('a', { type: 'pay' })).toMatchObject({ reason: 'not_found' });
    of().get('b').send({ type: 'pay' });
    await sim.advance(100);
    expect(letters).toEqual(['orders/a pay not_found', 'orders/b pay not_found']);
    expect([await context('a'), await context('b')]).toEqual([undefined, undefined]);
  });

  test('is created by the first accepted event if the kind has an input', async () => {
    const kind = defineKind({ name: 'orders', machine: order, input: (key) => ({ key }) });
    const { sim, ask, of, letters, context, create, atOnce } = await start(kind);
    of().get('a').send({ type: 'pya' });
    await sim.advance(100);
    expect([letters, await context('a')]).toEqual([['orders/a pya no_transition'], undefined]);
    expect(await ask('a', { type: 'pay', cents: 5 })).toEqual([5]);
    expect(await create('a', { key: 'a' })).toBe('orders/a');
    expect(await create('a', { key: 'b' })).toMatchObject(refused('exists'));
    await atOnce('c', { type: 'pya' }, creation('own'));
    expect(await context('c')).toEqual({ input: 'own', paid: [] });
  });
});

test('a finished entity refuses new events, but a repeated `once` key still gets its original reply', async () => {
  const { create, ask, pass } = await start(orderKind);
  await create('a');
  expect(await ask('a', { type: 'close' }, 'c-1')).toBe('bye');
  expect(await ask('a', { type: 'close' }, 'c-1')).toBe('bye');
  expect(await ask('a', { type: 'pay' })).toMatchObject(refused('finished'));
  expect(await pass('a', { type: 'pay' })).toMatchObject({ reason: 'finished' });
});

test.each([
  ['whole', (event: Event) => ({ type: 'log', event }), 'answered'],
  ['by name', (event: Event) => ({ type: 'unknown', asker: event.replyTo }), 'refused'],
])(
  'an `askEntity` caller gets an outcome when its request is passed on %s inside another message',
  async (_, inside, value) => {
    const machine = setup({
      types: { events: {} as Event },
      actors: { question: askEntity('nodes', 'question') },
    }).createMachine({
      on: {
        question: { actions: sendTo(entity('nodes', 'audit'), ({ event }) => inside(event)) },
        log: {},
      },
      initial: 'idle',
      states: {
        idle: { on: { begin: 'asking' } },
        asking: {
          invoke: {
            src: 'question',
            input: { key: 'desk', payload: {} },
            onDone: 'answered',
            onError: 'refused',
          },
        },
        answered: {},
        refused: {},
      },
    });
    const { sim, ask, of } = await start(defineKind({ name: 'nodes', machine, input: () => 0 }));
    await ask('asker', { type: 'begin' });
    await sim.advance(1_000);
    expect(await sim.settle(of().get('asker').snapshot())).toMatchObject({ value });
  },
);

describe('mistakes in defining or serving a kind', () => {
  const define = (options: object) => () =>
    defineKind({ name: 'orders', machine: order, ...options });
  const serve = (kind: object, options: object) => () =>
    Reflect.apply(entities, null, [createCluster(), kind, options]);
  const counter = defineKind({ name: 'counters', machine: fromTransition(() => 0, 0) });

  test.each([
    [define({ machine: undefined }), 'machine must be an XState machine'],
    [define({ store: memoryStore() }), 'store is not an option of a kind'],
    [define({ schema: {} }), 'schema must be a Standard Schema'],
    [define({ shema: v.any() }), 'did you mean "schema"'],
    [() => counter.provide({} as never), 'provide() needs a machine'],
    [serve(orderKind, { stor: memoryStore() }), 'did you mean "store"'],
    [serve(orderKind, { store: 'shop.db' }), 'store must be postgresStore(pool)'],
    [serve(orderKind, memoryStore()), 'pass the store as { store }'],
    [serve({ name: 'orders' }, { ifServed: 'keep' }), 'needs a kind from defineKind()'],
    [serve({ name: 'orders' }, { store: 'shop.db' }), 'store must be postgresStore(pool)'],
    [() => entities(createCluster(), { ...orderKind }), 'pass the result of defineKind unchanged'],
  ])('throw an `InvalidEntityOptionError` immediately (case %#)', (call, text) => {
    expect(call).toThrow(InvalidEntityOptionError);
    expect(call).toThrow(text);
  });

  test('serving a kind on a node without a store fails with the remedy, both before and after the node starts', async () => {
    const cluster = createCluster();
    const early = entities(cluster, orderKind);
    await cluster.start({ nodeName: 'shop', host: '127.0.0.1', port: await freePort() });
    onTestFinished(() => cluster.stop());
    const remedy = 'pass one to Cluster.start({ store })';
    await expect(early.started).rejects.toThrow(remedy);
    await expect(early.create('a')).rejects.toMatchObject({
      reason: 'not_served',
      cause: { message: expect.stringContaining(remedy) },
    });
    expect(() => entities(cluster, deskKind)).toThrow(remedy);
  });
});
