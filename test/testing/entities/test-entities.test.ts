import { setTimeout } from 'node:timers/promises';
import { expect, expectTypeOf, test } from 'vitest';
import { assign, createMachine, sendTo, setup } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { entity, runEntity } from '../../../src/machine.ts';
import { testEntities } from '../../../src/testing/index.ts';
import { DAY_MS, orders, ordersWith, paying, START_MS, started } from './test-entities.fixtures.ts';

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

test('`result()` skips virtual time until the entity finishes, but only after the test’s other calls have run', async () => {
  const { of } = await started(paying);
  const [left, paid] = await Promise.all([of(orders).create('a'), of(orders).create('b')]);
  const results = Promise.all([left.result(), paid.result()]);
  await paid.snapshot();
  await paid.ask({ type: 'pay' });
  expect(await results).toEqual(['expired', 'paid']);
});

test('`result()` rejects instead of hanging if the entity only waits for an event', async () => {
  const machine = createMachine({ initial: 'waiting', states: { waiting: {} } });
  const kind = defineKind({ name: 'k', machine });
  const { of } = await started({ kinds: [kind] });
  await expect((await of(kind).create('a')).result()).rejects.toThrow(
    'result() cannot finish: k/a is in the state waiting, and no step runs and no deadline is ahead',
  );
});

test('virtual time does not advance while a fake step waits for real time, so the step does not time out', async () => {
  const kind = ordersWith({ retries: 0, timeoutMs: 1_000 });
  const { of } = await started({ kinds: [kind], steps: { charge: () => setTimeout(50, 'paid') } });
  const order = await of(kind).create('o');
  order.send({ type: 'pay' });
  expect(await order.result()).toBe('paid');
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
