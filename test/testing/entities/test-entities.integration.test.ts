import { expect, test } from 'vitest';
import { assign, createMachine, setup } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { limit, now, runEntity, step } from '../../../src/machine.ts';
import { DAY_MS, orders, ordersWith, paying, START_MS, started } from './test-entities.fixtures.ts';

test('the fake of a step is retried like the real step, with the same idempotency key', async () => {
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
});

test('result() does not skip beyond its timeout', async () => {
  const { of } = await started(paying);
  const order = await of(orders).create('o');
  await expect(order.result({ timeoutMs: DAY_MS })).rejects.toMatchObject({ reason: 'timeout' });
  expect((await order.snapshot())?.value).toBe('open');
});

test('result() names the halted child that an entity waits for', async () => {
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

test('`result()` rejects for an entity whose delay repeats forever', async () => {
  const states = { on: { after: { [DAY_MS]: { target: 'on', reenter: true } } } };
  const kind = defineKind({ name: 'k', machine: createMachine({ initial: 'on', states }) });
  const { of } = await started({ kinds: [kind] });
  await expect((await of(kind).create('a')).result()).rejects.toThrow('new deadlines keep coming');
});

test('a fake that never settles is aborted by the `timeoutMs` of its step', async () => {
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

test('steps wait for the permits of their limit', async () => {
  const kind = ordersWith({ limit: limit('bank', { rate: { count: 1, perMs: 30_000 } }) });
  const { of } = await started({ kinds: [kind], steps: { charge: () => 'paid' } });
  for (const key of 'ab') await (await of(kind).create(key)).ask({ type: 'pay' });
  expect(await of(kind).count({ in: 'charging' })).toBe(1);
  expect(await of(kind).get('b').result()).toBe('paid');
});

test('`result()` skips ahead to each permit of a daily rate limit, and queued steps run in order', async () => {
  const kind = ordersWith({ limit: limit('bank', { rate: { count: 1, perMs: DAY_MS } }) });
  const { of } = await started({ kinds: [kind], steps: { charge: () => 'paid' } });
  for (const key of 'cab') await (await of(kind).create(key)).ask({ type: 'pay' });
  expect(await of(kind).get('b').result()).toBe('paid');
  const days = (await of(kind).list()).map(({ context }) => (context.at - START_MS) / DAY_MS);
  expect(days.map((day) => Math.floor(day * 10) / 10)).toEqual([1, 2, 0]);
});

test.for([{ concurrency: 1 }, { limit: limit('bank', { concurrency: 1 }) }])(
  'result() names a fake that keeps its permit after its timeout (%#)',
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

test('a fake that hangs after its timeout does not make `result()` reject while its retry waits for a daily rate limit', async () => {
  const kind = ordersWith({ limit: limit('bank', { rate: { count: 1, perMs: DAY_MS } }) });
  const charge = ({ attempt }: { attempt: number }) =>
    attempt === 1 ? new Promise<string>(() => {}) : 'paid';
  const order = await (await started({ kinds: [kind], steps: { charge } })).of(kind).create('o');
  await order.ask({ type: 'pay' });
  expect(await order.result()).toBe('paid');
});

test('a delay fires on time while its step waits for a daily rate', async () => {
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

test('`result()` reaches a delay of 30 days although another entity has a delay that repeats every 20 minutes', async () => {
  const { of } = await started({ ...paying, kinds: [orders, pollers] });
  await of(pollers).create('p');
  expect(await (await of(orders).create('o')).result()).toBe('expired');
});

test('`result()` of an entity that waits for an event rejects, and names another entity whose delay repeats forever', async () => {
  const idle = defineKind({ name: 'idle', machine: createMachine({}) });
  const { of } = await started({ kinds: [pollers, idle] });
  await of(pollers).create('p');
  await expect((await of(idle).create('a')).result()).rejects.toThrow(
    /new deadlines keep coming \(pollers\/p has had 20\d\d\)/,
  );
});

test('each awaited `create` advances virtual time by about 60 ms, and concurrent ones start at the same time', async () => {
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
  expect(startsMs.map((ms) => Math.round((ms - first) / 30) * 30)).toEqual([0, 60, 120, 120, 120]);
});
