import { setTimeout } from 'node:timers/promises';
import { expect, expectTypeOf, onTestFinished, test } from 'vitest';
import { assign, createMachine, sendTo, setup } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import type { AnyKind } from '../../../src/durable/kind.ts';
import { entity, limit, now, runEntity, type StepOptions, step } from '../../../src/machine.ts';
import { type TestEntitiesOptions, testEntities } from '../../../src/testing/index.ts';

const DAY_MS = 86_400_000;
const START_MS = Date.UTC(2026, 0, 1);
const SLOW = { tags: 'slow' };

async function started<TKinds extends AnyKind>(options: TestEntitiesOptions<TKinds>) {
  const entities = await testEntities(options);
  onTestFinished(entities.dispose);
  return entities;
}

function ordersWith(options: StepOptions = { retries: 4 }) {
  const charge = step<string, number>(() => Promise.reject(new Error('real')), options);
  const machine = setup({
    types: { context: {} as { outcome: string; at: number } },
    actors: { charge },
  }).createMachine({
    context: { outcome: 'expired', at: 0 },
    initial: 'open',
    states: {
      open: { on: { pay: 'charging' }, after: { [30 * DAY_MS]: 'over' } },
      charging: {
        invoke: {
          src: 'charge',
          input: 900,
          onDone: { target: 'over', actions: assign({ outcome: ({ event }) => event.output }) },
          onError: { target: 'over', actions: assign({ outcome: 'failed' }) },
        },
      },
      over: { type: 'final', entry: assign({ at: ({ self }) => now(self) }) },
    },
    output: ({ context }) => context.outcome,
  });
  return defineKind({ name: 'orders', machine });
}
const orders = ordersWith();
const paying = { kinds: [orders], steps: { charge: () => 'paid' } };

test('with `testEntities`, a call resolves only once the steps that it starts have run', async () => {
  const { of } = await started(paying);
  const order = await of(orders).create('o');
  await order.post({ type: 'pay' });
  expect(await of(orders).list()).toMatchObject([{ key: 'o', value: 'over', output: 'paid' }]);
  await expect(of(orders).get('none').ask({ type: 'pay' })).rejects.toMatchObject({
    reason: 'not_found',
  });
});

test('`skip` fires a delay at its due time, and not before', async () => {
  const { of, skip } = await started(paying);
  const order = await of(orders).create('o');
  await skip(30 * DAY_MS - 1_000);
  expect((await order.snapshot())?.value).toBe('open');
  await skip(10 * DAY_MS);
  const { context } = (await order.snapshot()) ?? {};
  expect(Math.floor(((context?.at ?? 0) - START_MS) / 1_000)).toBe(30 * 86_400);
});

test(
  'the fake of a step is retried like the real step, with the same idempotency key',
  SLOW,
  async () => {
    const calls: [number, string][] = [];
    const { of } = await started({
      kinds: [orders],
      steps: {
        charge: ({ attempt, key }) => {
          calls.push([attempt, key]);
          throw new Error('503');
        },
      },
    });
    const order = await of(orders).create('o');
    await order.ask({ type: 'pay' });
    expect(calls).toHaveLength(1);
    expect(await order.result()).toBe('failed');
    expect(calls).toEqual([1, 2, 3, 4, 5].map((attempt) => [attempt, calls[0]?.[1]]));
  },
);

test('`result()` skips virtual time until the entity finishes, but only after the test’s other calls have run', async () => {
  const { of } = await started(paying);
  const [left, paid] = await Promise.all([of(orders).create('a'), of(orders).create('b')]);
  const results = Promise.all([left.result(), paid.result()]);
  await paid.snapshot();
  await paid.ask({ type: 'pay' });
  expect(await results).toEqual(['expired', 'paid']);
});

test('result() does not skip beyond its timeout', SLOW, async () => {
  const { of } = await started(paying);
  const order = await of(orders).create('o');
  await expect(order.result({ timeoutMs: DAY_MS })).rejects.toMatchObject({ reason: 'timeout' });
  expect((await order.snapshot())?.value).toBe('open');
});

test('`result()` rejects instead of hanging if the entity only waits for an event', async () => {
  const machine = createMachine({ initial: 'waiting', states: { waiting: {} } });
  const kind = defineKind({ name: 'k', machine });
  const { of } = await started({ kinds: [kind] });
  await expect((await of(kind).create('a')).result()).rejects.toThrow(
    'result() cannot finish: k/a is in the state waiting, and no step runs and no deadline is ahead',
  );
});

test('result() names the halted child that an entity waits for', SLOW, async () => {
  const book = step(async () => {}, { retries: 0 });
  const parcel = setup({ actors: { book } }).createMachine({ invoke: { src: 'book' } });
  const parcels = defineKind({ name: 'parcels', machine: parcel });
  const ship = runEntity<typeof parcels>('parcels', { cancel: null });
  const machine = setup({ actors: { ship } }).createMachine({
    invoke: { src: 'ship', input: { key: 'p' } },
  });
  const kind = defineKind({ name: 'k', machine });
  const { of } = await started({
    kinds: [kind, parcels],
    steps: { book: () => Promise.reject(new Error('status 503')) },
  });
  await expect((await of(kind).create('a')).result()).rejects.toThrow(
    'parcels/p is halted: status 503. If it waits for that entity, call retry() or resolve() on that entity',
  );
});

test('`result()` rejects for an entity whose delay repeats forever', { tags: 'full' }, async () => {
  const states = { on: { after: { [DAY_MS]: { target: 'on', reenter: true } } } };
  const kind = defineKind({ name: 'k', machine: createMachine({ initial: 'on', states }) });
  const { of } = await started({ kinds: [kind] });
  await expect((await of(kind).create('a')).result()).rejects.toThrow('the deadlines do not end');
});

test('virtual time does not advance while a fake step waits for real time, so the step does not time out', async () => {
  const kind = ordersWith({ retries: 0, timeoutMs: 1_000 });
  const { of } = await started({ kinds: [kind], steps: { charge: () => setTimeout(50, 'paid') } });
  const order = await of(kind).create('o');
  order.send({ type: 'pay' });
  expect(await order.result()).toBe('paid');
});

test('a fake that never settles is aborted by the `timeoutMs` of its step', SLOW, async () => {
  const kind = ordersWith({ retries: 0, timeoutMs: 30_000 });
  const reasons: unknown[] = [];
  const { of, skip } = await started({
    kinds: [kind],
    steps: {
      charge: ({ signal }) =>
        new Promise(() =>
          signal.addEventListener('abort', () => reasons.push(signal.reason.reason)),
        ),
    },
  });
  const order = await of(kind).create('o');
  await order.ask({ type: 'pay' });
  await skip(DAY_MS);
  expect([reasons, await order.result()]).toEqual([['timeout'], 'failed']);
});

test('steps wait for the permits of their limit', SLOW, async () => {
  const kind = ordersWith({ limit: limit('bank', { rate: { count: 1, perMs: 30_000 } }) });
  const { of } = await started({ kinds: [kind], steps: { charge: () => 'paid' } });
  for (const key of 'ab') await (await of(kind).create(key)).ask({ type: 'pay' });
  expect(await of(kind).count({ in: 'charging' })).toBe(1);
  expect(await of(kind).get('b').result()).toBe('paid');
});

test(
  '`result()` skips ahead to each permit of a daily rate limit, and queued steps run in order',
  SLOW,
  async () => {
    const kind = ordersWith({ limit: limit('bank', { rate: { count: 1, perMs: DAY_MS } }) });
    const { of } = await started({ kinds: [kind], steps: { charge: () => 'paid' } });
    for (const key of 'cab') await (await of(kind).create(key)).ask({ type: 'pay' });
    expect(await of(kind).get('b').result()).toBe('paid');
    const days = (await of(kind).list()).map(({ context }) => (context.at - START_MS) / DAY_MS);
    expect(days.map((day) => Math.floor(day * 10) / 10)).toEqual([1, 2, 0]);
  },
);

test.for([{ concurrency: 1 }, { limit: limit('bank', { concurrency: 1 }) }])(
  'result() names a fake that keeps its permit after its timeout (%#)',
  SLOW,
  async (options) => {
    const kind = ordersWith({ ...options, timeoutMs: 1_000 });
    const steps = { charge: () => new Promise<string>(() => {}) };
    const order = await (await started({ kinds: [kind], steps })).of(kind).create('o');
    await order.ask({ type: 'pay' });
    await expect(order.result()).rejects.toThrow(
      "orders/o is in the state charging, and the fake 'charge' keeps a permit although it was aborted",
    );
  },
);

test(
  'a fake that hangs after its timeout does not make `result()` reject while its retry waits for a daily rate limit',
  SLOW,
  async () => {
    const kind = ordersWith({ limit: limit('bank', { rate: { count: 1, perMs: DAY_MS } }) });
    const charge = ({ attempt }: { attempt: number }) =>
      attempt === 1 ? new Promise<string>(() => {}) : 'paid';
    const order = await (await started({ kinds: [kind], steps: { charge } })).of(kind).create('o');
    await order.ask({ type: 'pay' });
    expect(await order.result()).toBe('paid');
  },
);

test('a delay fires on time while its step waits for a daily rate', SLOW, async () => {
  const daily = limit('bank', { rate: { count: 1, perMs: DAY_MS } });
  const machine = setup({ actors: { call: step(async () => {}, { limit: daily }) } }).createMachine(
    {
      initial: 'calling',
      states: {
        calling: { invoke: { src: 'call', onDone: 'over' }, after: { 3600000: 'over' } },
        over: { type: 'final' },
      },
      output: ({ self }) => Math.floor((now(self) - START_MS) / 1_000),
    },
  );
  const kind = defineKind({ name: 'k', machine });
  const { of } = await started({ kinds: [kind], steps: { call: () => {} } });
  await of(kind).create('a');
  expect(await (await of(kind).create('b')).result()).toBe(3_600);
});

const pollers = defineKind({
  name: 'pollers',
  machine: createMachine({
    initial: 'on',
    states: { on: { after: { 1200000: { target: 'on', reenter: true } } } },
  }),
});

test('`result()` reaches a delay of 30 days although another entity has a delay that repeats every 20 minutes', {
  tags: 'full',
}, async () => {
  const { of } = await started({ ...paying, kinds: [orders, pollers] });
  await of(pollers).create('p');
  expect(await (await of(orders).create('o')).result()).toBe('expired');
});

test('`result()` of an entity that waits for an event rejects, and names another entity whose delay repeats forever', {
  tags: 'full',
}, async () => {
  const idle = defineKind({ name: 'idle', machine: createMachine({}) });
  const { of } = await started({ kinds: [pollers, idle] });
  await of(pollers).create('p');
  await expect((await of(idle).create('a')).result()).rejects.toThrow(
    /the deadlines do not end \(pollers\/p has had 20\d\d\)/,
  );
});

test('a child entity runs with its fakes, and gives its output to its parent', async () => {
  const machine = setup({ actors: { order: runEntity('orders', { cancel: null }) } }).createMachine(
    {
      context: { outcome: '' },
      initial: 'waiting',
      states: {
        waiting: {
          invoke: {
            src: 'order',
            input: { key: 'o' },
            onDone: {
              target: 'over',
              actions: assign({ outcome: ({ event }) => String(event.output) }),
            },
          },
        },
        over: { type: 'final' },
      },
      output: ({ context }) => context.outcome,
    },
  );
  const carts = defineKind({ name: 'carts', machine });
  const { of } = await started({ kinds: [carts, orders], steps: { charge: () => 'paid' } });
  const cart = await of(carts).create('c');
  await of(orders).get('o').post({ type: 'pay' });
  expect(await cart.result()).toBe('paid');
});

test('a failed assertion inside a fake rejects the call that started its step', async () => {
  const charge = () => String(expect(1).toBe(2));
  const { of } = await started({ kinds: [orders], steps: { charge } });
  const order = await of(orders).create('o');
  await expect(order.ask({ type: 'pay' })).rejects.toThrow("The fake 'charge' threw");
});

test('a message to a kind that is not listed fails the call', async () => {
  const machine = createMachine({ entry: sendTo(entity('shows', 's'), { type: 'hold' }) });
  const kind = defineKind({ name: 'k', machine });
  const { of } = await started({ kinds: [kind] });
  await expect(of(kind).create('a')).rejects.toThrow("the kind 'shows' is not in `kinds`");
});

test.each([
  [{ kinds: [orders] }, "'orders/charge' has no fake in `steps`"],
  [{ ...paying, steps: { ...paying.steps, chrage: () => '' } }, "no kind has a step 'chrage'"],
  [{ ...paying, world: () => 1 }, 'is unknown'],
])(
  '`testEntities` refuses a missing fake, a fake for an unknown step, or an unknown option (%#)',
  async (options, text) => {
    await expect(testEntities(options)).rejects.toMatchObject({
      reason: 'invalid_argument',
      message: expect.stringContaining(text),
    });
  },
);

test('`await using` disposes of the result of `testEntities`', async () => {
  const entities = await testEntities(paying);
  await Reflect.get(entities, Reflect.get(Symbol, 'asyncDispose'))();
  await expect(entities.skip(1)).rejects.toThrow('dispose() has ended these entities');
});

test('a fake gets the input of its step, and the compiler checks its types', async () => {
  expectTypeOf(() =>
    testEntities({
      kinds: [orders],
      // @ts-expect-error The step returns a string.
      steps: { charge: ({ input }) => input + 1 },
    }),
  ).returns.resolves.toHaveProperty('skip');
  const { of } = await started({
    kinds: [orders],
    steps: { charge: ({ input }) => input.toFixed(2) },
  });
  const order = await of(orders).create('o');
  await order.post({ type: 'pay' });
  expect(await of(orders).list()).toMatchObject([{ output: '900.00' }]);
});

test(
  'each awaited `create` advances virtual time by about 60 ms, and concurrent ones start at the same time',
  SLOW,
  async () => {
    const startsMs: number[] = [];
    const machine = createMachine({
      entry: assign(() => {
        startsMs.push(now());
        return {};
      }),
    });
    const kind = defineKind({ name: 'jobs', machine });
    const { of } = await started({ kinds: [kind] });
    for (const key of ['a', 'b']) await of(kind).create(key);
    await Promise.all(['c', 'd', 'e'].map((key) => of(kind).create(key)));
    const [first = 0] = startsMs;
    expect(startsMs.map((ms) => Math.round((ms - first) / 30) * 30)).toEqual([
      0, 60, 120, 120, 120,
    ]);
  },
);
