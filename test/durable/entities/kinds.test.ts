/** Kinds of `defineKind`: how their entities are created and end, and which events they accept. */
import * as v from 'valibot';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  type AnyActorLogic,
  type AnyEventObject,
  assign,
  createMachine,
  enqueueActions,
  fromPromise,
  fromTransition,
  sendTo,
  setup,
} from 'xstate';
import {
  defineKind,
  type EntityOptions,
  entities,
  InvalidEntityOptionError,
  type Kind,
  memoryStore,
} from '../../../src/durable/index.ts';
import { fieldsOf } from '../../../src/fields.ts';
import { createCluster } from '../../../src/index.ts';
import { askEntity, entity, reply } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { freePort } from '../../support/free-port.ts';

type Event = { type: string; [field: string]: unknown };
type AnyKind = Kind<string, AnyActorLogic, Event>;

const order = createMachine({
  context: ({ input }) => ({ input, paid: [] as unknown[] }),
  initial: 'open',
  states: {
    open: {
      on: {
        pay: {
          actions: [
            assign({ paid: ({ context, event }) => [...context.paid, event.cents] }),
            reply(({ context }) => fieldsOf(context).paid),
          ],
        },
        close: { target: 'closed', actions: reply(() => 'bye') },
      },
    },
    closed: { type: 'final' },
  },
});
const orderKind = defineKind({ name: 'orders', machine: order });

/** Forwards `event.event` to `event.to`, with the `replyTo` of an ask. */
const desk = createMachine({
  types: { events: {} as AnyEventObject },
  on: {
    pass: {
      actions: enqueueActions(({ enqueue, event }) => {
        enqueue.sendTo(event.to, { ...event.event, replyTo: event.replyTo });
      }),
    },
  },
});
const deskKind = defineKind({ name: 'desks', machine: desk, input: () => undefined });

/**
 * Starts two nodes that serve `kind`. If `released` is given, they serve those options instead
 * until they restart.
 */
async function start(kind: AnyKind, released?: EntityOptions) {
  const letters: string[] = [];
  const sim = createSimulation({
    seed: 1,
    nodes: 2,
    onLife: ({ cluster, lives }) => {
      if (released && lives === 1) entities(cluster, { ...released, store: sim.store });
      else entities(cluster, kind);
      entities(cluster, deskKind);
      cluster.actors.deadLetters$.subscribe(({ target, message, error }) => {
        letters.push(`${target} ${message} ${Reflect.get(error ?? {}, 'reason')}`);
      });
    },
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.advance(3_000);
  const of = (name = kind.name) => entities<AnyKind>(sim.node('n1').cluster, { name });
  const outcome = (promise: Promise<unknown>) =>
    sim.settle(
      promise.catch((error) => error),
      { withinMs: 20_000 },
    );
  /**
   * Makes the calls in one tick. An event of the type `create` means a call of `create`, and any
   * other an `ask`.
   */
  const atOnce = (key: string, ...events: readonly Event[]) => {
    const call = (event: Event) =>
      event.type === 'create'
        ? of().create(key, event.input).then(String)
        : of().get(key).ask(event);
    return sim.settle(Promise.all(events.map((event) => call(event).catch((error) => error))));
  };
  return {
    atOnce,
    sim,
    letters,
    of,
    outcome,
    ask: (key: string, event: Event, once?: string) => outcome(of().get(key).ask(event, { once })),
    create: (key: string, input?: unknown) => outcome(of().create(key, input).then(String)),
    context: async (key: string) => fieldsOf(await sim.settle(of().get(key).snapshot())).context,
    pass: (key: string, event: Event) =>
      outcome(
        of('desks')
          .get('d')
          .ask({ type: 'pass', to: of().get(key), event }),
      ),
    crash: async () => {
      sim.kill(['n1', 'n2']);
      sim.start();
      await sim.advance(3_000);
    },
  };
}

const creation = (input: unknown) => ({ type: 'create', input });
const refused = (reason: string) => ({ reason, delivered: 'no', retryable: false });

describe('create', () => {
  test('stores the initial state, and may be repeated only with an equal input', {
    tags: 'slow',
  }, async () => {
    const { create, context, crash } = await start(orderKind);
    expect(await create('a', { seats: 2, customer: 'ann' })).toBe('orders/a');
    await crash();
    expect(await create('a', { customer: 'ann', seats: 2 })).toBe('orders/a');
    expect(await create('a', { customer: 'bob', seats: 2 })).toMatchObject(refused('exists'));
    expect(await create('a')).toMatchObject(refused('exists'));
    expect(await context('a')).toEqual({ input: { seats: 2, customer: 'ann' }, paid: [] });
  });

  test("with ifExists: 'keep' creates the entity, or leaves it as it is", {
    tags: 'slow',
  }, async () => {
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

  test('keeps its order among the calls of the same tick', { tags: 'slow' }, async () => {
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

  test('remembers the input after later events and the final state, until a forget', {
    tags: 'slow',
  }, async () => {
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

  test('stores nothing when the machine throws or cannot be stored', { tags: 'slow' }, async () => {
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

  test('may be retried after a timeout', { tags: 'slow' }, async () => {
    const { sim, create } = await start(orderKind);
    sim.store.cut();
    const failure = await create('a', 1);
    expect(failure).toMatchObject({ reason: 'timeout', retryable: true });
  });
});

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

  test('is created automatically when it is kept awake', { tags: 'slow' }, async () => {
    const { ask } = await start(defineKind({ name: 'orders', machine: order, keepAwake: ['a'] }));
    expect(await ask('a', { type: 'pay', cents: 5 })).toEqual([5]);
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

describe('the `schema` of a kind', () => {
  const schema = v.strictObject({
    type: v.literal('pay'),
    cents: v.optional(v.pipe(v.number(), v.transform(Math.round)), 1),
  });
  const kind = defineKind({ name: 'orders', machine: order, schema, input: () => 0 }) as AnyKind;

  test('passes its transformed output to the machine, and is not given the `replyTo`', {
    tags: 'slow',
  }, async () => {
    const { ask, pass } = await start(kind);
    expect(await ask('a', { type: 'pay', cents: 4.6 })).toEqual([5]);
    expect(await pass('a', { type: 'pay' })).toEqual([5, 1]);
  });

  test('refuses invalid asks and messages, names the invalid field, and creates no entity', {
    tags: 'slow',
  }, async () => {
    const { ask, pass, letters, context } = await start(kind);
    expect(await ask('a', { type: 'pay', cents: '5' })).toMatchObject({
      ...refused('invalid'),
      cause: { message: 'cents: Invalid type: Expected number but received "5"' },
    });
    expect(await pass('a', { type: 'close' })).toMatchObject({ reason: 'invalid' });
    expect([letters, await context('a')]).toEqual([['orders/a close invalid'], undefined]);
  });

  test('cannot produce an internal XState event', { tags: 'slow' }, async () => {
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

  test('loses its replyTo in contexts and inputs, and the ask resolves', {
    tags: 'slow',
  }, async () => {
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

  test('keeps its ask open if the machine explicitly stores `event.replyTo`', {
    tags: 'slow',
  }, async () => {
    const { atOnce } = await start(kind);
    const [waited] = await atOnce('a', { type: 'wait' }, { type: 'go' });
    expect(waited).toEqual({ type: 'gone' });
  });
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

test('a kind reads the records that were written with `entities({ name, machine, store })`', {
  tags: 'slow',
}, async () => {
  const { ask, crash, create } = await start(orderKind, { name: 'orders', machine: order });
  expect(await ask('a', { type: 'pay', cents: 1 })).toEqual([1]);
  await crash();
  expect(await ask('a', { type: 'pay', cents: 2 })).toEqual([1, 2]);
  expect([await create('a'), await create('a', 1)]).toMatchObject(['orders/a', refused('exists')]);
});

test('`provide` returns a kind with other implementations, and leaves the original kind unchanged', {
  tags: 'slow',
}, async () => {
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
