import * as v from 'valibot';
import { describe, expect, test } from 'vitest';
import { assign, createMachine, fromPromise, sendTo, setup } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { reply } from '../../../src/machine.ts';
import { type AnyKind, creation, order, orderKind, refused, start } from './kinds.fixtures.ts';

describe('create', () => {
  test('stores the initial state, and may be repeated only with an equal input', async () => {
    const { create, context, crash } = await start(orderKind);
    expect(await create('a', { seats: 2, customer: 'ann' })).toBe('orders/a');
    await crash();
    expect(await create('a', { customer: 'ann', seats: 2 })).toBe('orders/a');
    expect(await create('a', { customer: 'bob', seats: 2 })).toMatchObject(refused('exists'));
    expect(await create('a')).toMatchObject(refused('exists'));
    expect(await context('a')).toEqual({ input: { seats: 2, customer: 'ann' }, paid: [] });
  });

  test("with ifExists: 'keep' creates the entity, or leaves it as it is", async () => {
    const { of, outcome, context, letters } = await start(orderKind);
    const keep = { ifExists: 'keep' } as const;
    const both = Promise.all([of().create('a', 1, keep), of().create('a', 2, keep)]);
    expect(await outcome(both.then((refs) => refs.length))).toBe(2);
    expect([await context('a'), letters]).toEqual([{ input: 1, paid: [] }, []]);
    expect(await outcome(of().create('a', 2))).toMatchObject(refused('exists'));
    // @ts-expect-error there is no such value
    expect(await outcome(of().create('b', 1, { ifExists: 'replace' }))).toMatchObject({
      message: expect.stringContaining(
        `ifExists must be 'keep' or 'replaceFinished', got "replace"`,
      ),
    });
  });

  test('keeps its order among the calls of the same tick', async () => {
    const { atOnce } = await start(orderKind);
    const pay = (cents: number) => ({ type: 'pay', cents });
    const calls = [pay(1), creation(1), pay(2), creation(2), creation(1), pay(3)];
    expect(await atOnce('a', ...calls)).toMatchObject([
      refused('not_found'),
      'orders/a',
      [2],
      refused('exists'),
      'orders/a',
      [2, 3],
    ]);
  });

  test('remembers the input after later events and the final state, until a forget', async () => {
    const { create, ask, of, outcome } = await start(orderKind);
    await create('a', 1);
    await ask('a', { type: 'close' });
    expect([await create('a', 1), await create('a', 2)]).toMatchObject([
      'orders/a',
      refused('exists'),
    ]);
    await outcome(of().forget('a'));
    expect(await ask('a', { type: 'pay' })).toMatchObject(refused('not_found'));
    expect(await create('a', 2)).toBe('orders/a');
  });

  test('stores nothing when the machine throws or cannot be stored', async () => {
    const machine = createMachine({
      context: ({ input }) => ({ made: input === 'code' ? () => {} : JSON.parse(String(input)) }),
    });
    const { atOnce, context } = await start(defineKind({ name: 'orders', machine }));
    expect(await atOnce('a', creation('{'), creation('code'), creation('7'))).toMatchObject([
      { reason: 'threw', cause: { name: 'SyntaxError' } },
      { reason: 'not_storable' },
      'orders/a',
    ]);
    expect(await context('a')).toEqual({ made: 7 });
  });

  test('may be retried after a timeout', async () => {
    const { sim, create } = await start(orderKind);
    sim.store.cut();
    const failure = await create('a', 1);
    expect(failure).toMatchObject({ reason: 'timeout', retryable: true });
  });
});

describe('an unknown key', () => {
  test('is created automatically when it is kept awake', async () => {
    const { ask } = await start(defineKind({ name: 'orders', machine: order, keepAwake: ['a'] }));
    expect(await ask('a', { type: 'pay', cents: 5 })).toEqual([5]);
  });
});

describe('the `schema` of a kind', () => {
  const schema = v.strictObject({
    type: v.literal('pay'),
    cents: v.optional(v.pipe(v.number(), v.transform(Math.round)), 1),
  });
  const kind = defineKind({ name: 'orders', machine: order, schema, input: () => 0 }) as AnyKind;

  test('passes its transformed output to the machine, and is not given the `replyTo`', async () => {
    const { ask, pass } = await start(kind);
    expect(await ask('a', { type: 'pay', cents: 4.6 })).toEqual([5]);
    expect(await pass('a', { type: 'pay' })).toEqual([5, 1]);
  });

  test('refuses invalid asks and messages, names the invalid field, and creates no entity', async () => {
    const { ask, pass, letters, context } = await start(kind);
    expect(await ask('a', { type: 'pay', cents: '5' })).toMatchObject({
      ...refused('invalid'),
      cause: { message: 'cents: Invalid type: Expected number but received "5"' },
    });
    expect(await pass('a', { type: 'close' })).toMatchObject({ reason: 'invalid' });
    expect([letters, await context('a')]).toEqual([['orders/a close invalid'], undefined]);
  });

  test('cannot produce an internal XState event', async () => {
    const forged = v.pipe(
      v.unknown(),
      v.transform(() => ({ type: 'xstate.done.actor.charge' })),
    );
    const { ask } = await start(
      defineKind({ name: 'orders', machine: order, schema: forged, input: () => 0 }),
    );
    expect(await ask('a', { type: 'pay' })).toMatchObject(refused('invalid'));
  });
});

describe('an asked event that the machine stores', () => {
  const machine = setup({
    actors: { work: fromPromise(() => new Promise(() => {})) },
  }).createMachine({
    context: { asker: null, log: [] as unknown[], byId: new Map() },
    on: {
      log: { actions: assign({ log: ({ context, event }) => [...context.log, { ...event }] }) },
      file: { actions: assign({ byId: ({ event }) => new Map([[1, event]]) }) },
      merge: { actions: [assign(({ event }) => event as object), reply(() => 'merged')] },
      work: '.working',
      wait: { actions: assign({ asker: ({ event }) => event.replyTo }) },
      go: { actions: sendTo(({ context }) => context.asker ?? '', { type: 'gone' }) },
    },
    initial: 'idle',
    states: { idle: {}, working: { invoke: { src: 'work', input: ({ event }) => event } } },
  });
  const kind = defineKind({ name: 'jobs', machine, input: () => undefined });

  test('loses its replyTo in contexts and inputs, and the ask resolves', async () => {
    const { ask, pass, context } = await start(kind);
    for (const type of ['log', 'file', 'work']) expect(await ask('a', { type })).toBeUndefined();
    expect(await pass('a', { type: 'log', n: 2 })).toBeUndefined();
    expect(await ask('a', { type: 'merge' })).toBe('merged');
    expect(await context('a')).toStrictEqual({
      asker: null,
      log: [{ type: 'log' }, { type: 'log', n: 2 }],
      byId: new Map([[1, { type: 'file' }]]),
      type: 'merge',
    });
  });

  test('keeps its ask open if the machine explicitly stores `event.replyTo`', async () => {
    const { atOnce } = await start(kind);
    const [waited] = await atOnce('a', { type: 'wait' }, { type: 'go' });
    expect(waited).toEqual({ type: 'gone' });
  });
});

test('a kind reads the records that were written with `entities({ name, machine, store })`', async () => {
  const { ask, crash, create } = await start(orderKind, { name: 'orders', machine: order });
  expect(await ask('a', { type: 'pay', cents: 1 })).toEqual([1]);
  await crash();
  expect(await ask('a', { type: 'pay', cents: 2 })).toEqual([1, 2]);
  expect([await create('a'), await create('a', 1)]).toMatchObject(['orders/a', refused('exists')]);
});

test('`provide` returns a kind with other implementations, and leaves the original kind unchanged', async () => {
  const machine = setup({ guards: { isOpen: () => false } }).createMachine({
    on: { pay: { guard: 'isOpen', actions: reply(() => 'paid') } },
  });
  const closed = defineKind({ name: 'tills', machine, version: 3, input: () => undefined });
  const open = closed.provide({ guards: { isOpen: () => true } });
  expect(open).toMatchObject({ name: 'tills', version: 3 });
  expect(await (await start(open as AnyKind)).ask('a', { type: 'pay' })).toBe('paid');
  expect(await (await start(closed as AnyKind)).ask('a', { type: 'pay' })).toMatchObject({
    reason: 'no_transition',
  });
});
