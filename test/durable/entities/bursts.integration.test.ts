import { Subject, takeUntil } from 'rxjs';
import { expect, onTestFinished, test, vi } from 'vitest';
import {
  type AnyEventObject,
  assign,
  createMachine,
  enqueueActions,
  fromPromise,
  sendTo,
  setup,
} from 'xstate';
import { reply } from '../../../src/actors/refs/reply.ts';
import { MemorySession } from '../../../src/durable/store/memory/memory-session.ts';
import { EntityNodes, fail, sender, upTo } from './entity-nodes.ts';

const SEATS = upTo(100).map((seat) => ({ seat, row: 1, cents: 900, isFree: true }));
const counter = createMachine({
  context: { n: 0, text: '' },
  on: {
    add: { actions: assign({ n: ({ context }) => context.n + 1 }) },
    seats: { actions: [assign({ n: ({ context }) => context.n + 1 }), reply(() => SEATS)] },
    fill: { actions: assign({ text: ({ event }) => 'x'.repeat(event.bytes) }) },
  },
});
const counters = () => [{ name: 'counters', machine: counter }];

function spyOnStore<TName extends 'read' | 'write'>(name: TName) {
  const spy = vi.spyOn(MemorySession.prototype, name);
  onTestFinished(() => spy.mockRestore());
  return spy;
}

test('10,000 sends at once are all stored, and their receipts do not fill the record', async () => {
  const site = await EntityNodes.start(counters);
  const writes = spyOnStore('write');
  for (let left = 10_000; left > 0; left -= 1) site.get('counters', 'c').send({ type: 'add' });
  await site.sim.advance(2_000);
  expect(await site.context('counters', 'c')).toMatchObject({ n: 10_000 });
  const sizes = writes.mock.calls.map(([{ body }]) => body?.length ?? 0);
  expect(Math.max(...sizes)).toBeLessThan(60_000);
  expect(site.letters).toEqual([]);
});

test('the messages of 10,000 senders leave nothing in the record of their receiver', async () => {
  const site = await EntityNodes.start(({ to }) => {
    const report = sendTo(to('counters', 'c'), { type: 'add' });
    return [
      ...counters(),
      { name: 'shops', machine: createMachine({ on: { report: { actions: report } } }) },
    ];
  });
  const writes = spyOnStore('write');
  for (const n of upTo(10_000)) site.get('shops', `s${n}`).send({ type: 'report' });
  await site.sim.advance(2_000);
  expect(await site.context('counters', 'c')).toMatchObject({ n: 10_000 });
  const own = writes.mock.calls.filter(([{ kind }]) => kind === 'counters');
  expect(Math.max(...own.map(([{ body }]) => body?.length ?? 0))).toBeLessThan(250);
});

test('large replies that a broken link has lost are sent again, and no event runs twice', async () => {
  const site = await EntityNodes.start(({ name }) => (name === 'n1' ? counters() : []), 2);
  site.sim.cut('n1', 'n2', { oneWay: true });
  const asks = Promise.all(
    upTo(1_000).map(() => site.get('counters', 'c', 'n2').ask({ type: 'seats' })),
  );
  await site.sim.advance(1_000);
  site.sim.heal();
  site.sim.resetLinks('n1', 'n2');
  expect(await site.outcome(asks)).toEqual(upTo(1_000).map(() => SEATS));
  expect(await site.context('counters', 'c')).toMatchObject({ n: 1_000 });
});

test('no answer is dropped while a slow link is full', async () => {
  const machine = createMachine({ on: { get: { actions: reply(() => new Uint8Array(500_000)) } } });
  const site = await EntityNodes.start(
    ({ name }) => (name === 'n1' ? [{ name: 'files', machine }] : []),
    2,
  );
  site.sim.degrade({ bytesPerSecond: 10_000_000 }, 'n1', 'n2');
  const asks = upTo(80).map((n) =>
    site.get('files', `${n}`, 'n2').ask({ type: 'get' }, { timeoutMs: 60_000 }),
  );
  expect(await site.outcome(Promise.all(asks).then((all) => all.length))).toBe(80);
});

test('600 overdue delays, each with an action, all fire in order', async () => {
  const mailed: number[] = [];
  const machine = createMachine({
    context: { open: upTo(600) },
    entry: enqueueActions(({ enqueue }) => {
      for (const due of upTo(600).map((id) => ({ type: 'due', id })))
        enqueue.raise(due, { delay: 10_000 + due.id });
    }),
    on: {
      due: {
        actions: [
          assign({ open: ({ context }) => context.open.slice(1) }),
          ({ event }) => mailed.push(event.id),
        ],
      },
    },
  });
  const site = await EntityNodes.start(() => [{ name: 'plans', machine }]);
  site.begin('plans', 'p');
  await site.sim.advance(100);
  site.sim.kill('n1', { power: false });
  await site.sim.advance(20_000);
  site.sim.start('n1');
  await site.sim.advance(2_000);
  expect(mailed).toEqual(upTo(600));
});

test('a state of 16 MiB is stored and read, and one of 21 MiB is refused with the path of the large field', async () => {
  const site = await EntityNodes.start(counters);
  const ref = site.get('counters', 'c');
  expect(await site.outcome(ref.ask({ type: 'fill', bytes: 16 * 2 ** 20 }))).toBeUndefined();
  expect(await site.context('counters', 'c')).toHaveProperty('text.length', 16 * 2 ** 20);
  expect(await site.outcome(ref.ask({ type: 'fill', bytes: 21 * 2 ** 20 }))).toMatchObject({
    reason: 'not_storable',
    cause: { message: expect.stringContaining('context.text') },
  });
  await site.outcome(ref.ask({ type: 'fill', bytes: 1 }));
  expect(await site.context('counters', 'c')).toEqual({ n: 0, text: 'x' });
});

test('300 watchers of a key share one read per change, and each starts with the current state', async () => {
  const site = await EntityNodes.start(({ name }) => (name === 'n1' ? counters() : []), 2);
  const ref = site.get('counters', 'c', 'n2');
  const over = new Subject<void>();
  const seen = upTo(300).map((): unknown[] => []);
  const watch = (each: unknown[]) =>
    ref.snapshots$
      .pipe(takeUntil(over))
      .subscribe((state) => each.push(Reflect.get(state ?? {}, 'context').n));
  await site.outcome(ref.ask({ type: 'add' }));
  seen.slice(0, 150).forEach(watch);
  await site.sim.advance(100);
  await site.outcome(ref.ask({ type: 'add' }));
  seen.slice(150).forEach(watch);
  await site.sim.advance(100);
  const reads = spyOnStore('read');
  await site.outcome(ref.ask({ type: 'add' }));
  await site.sim.advance(100);
  over.next();
  expect(reads).toHaveBeenCalledTimes(1);
  expect(seen).toEqual(upTo(300).map((n) => (n < 150 ? [1, 2, 3] : [2, 3])));
});

/** Entities that are due in a minute, and then run a promise of 100 ms. */
async function startReminders(count: number, options = {}) {
  const work = { running: 0, most: 0, done: 0 };
  const site: EntityNodes = await EntityNodes.start(() => {
    const mail = fromPromise(async () => {
      work.running += 1;
      work.most = Math.max(work.most, work.running);
      await new Promise<void>((resolve) => site.sim.clock.setTimeout(resolve, 100));
      work.running -= 1;
      work.done += 1;
    });
    const machine = setup({ actors: { mail } }).createMachine({
      initial: 'waiting',
      states: {
        waiting: { after: { 60000: 'mailing' } },
        mailing: { invoke: { src: 'mail', onDone: 'done' } },
        done: {},
      },
    });
    return [{ name: 'reminders', machine, ...options }];
  });
  for (const n of upTo(count)) site.begin('reminders', `${n}`);
  await site.sim.advance(5_000);
  site.sim.kill('n1', { power: false });
  await site.sim.advance(60_000);
  site.sim.start('n1');
  await site.sim.advance(10_000);
  return work;
}

test('3,000 entities that are due at the same time wake at most 1,000 at a time', async () => {
  expect(await startReminders(3_000)).toEqual({ running: 0, most: 1_000, done: 3_000 });
});

test('no more than `maxAwake` entities run at the same time, and all of them run eventually', async () => {
  expect(await startReminders(200, { maxAwake: 7 })).toEqual({ running: 0, most: 7, done: 200 });
});

test("sends beyond a node's limit of 100,000 pending ones immediately become dead letters", async () => {
  const site = await EntityNodes.start(() => []);
  const ref = site.get('counters', 'c');
  for (let left = 100_002; left > 0; left -= 1) ref.send({ type: 'add' });
  await site.sim.advance(1);
  expect(site.letters).toEqual(['counters/c add overloaded', 'counters/c add overloaded']);
});

const never = fromPromise(() => new Promise(() => {}));
const endless = setup({ actors: { never } }).createMachine({
  invoke: { src: 'never' },
  on: { begin: {} },
});

test.each([
  ['wait for a place', { maxAwake: 2 }],
  ['run long promises', {}],
])(
  '2,500 entities that %s do not make the delay of a sleeping entity fire late',
  async (_, options) => {
    const rang: number[] = [];
    const site: EntityNodes = await EntityNodes.start((life) => {
      const tick = { target: 'on', reenter: true, actions: () => rang.push(site.sim.clock.now()) };
      const clock = createMachine({ initial: 'on', states: { on: { after: { 500: tick } } } });
      return [
        { name: 'jobs', machine: endless, ...options },
        { name: 'clocks', machine: clock, idleMs: 1 },
        { name: 'senders', machine: sender(life, 'jobs') },
      ];
    });
    for (const to of upTo(2_500)) {
      site.get('senders', 's').send({ type: 'tell', to: `${to}`, events: [{ type: 'begin' }] });
    }
    site.begin('clocks', 'c');
    await site.sim.advance(65_000);
    expect(rang.length).toBeGreaterThan(125);
    expect(Math.max(...rang.slice(1).map((at, n) => at - (rang[n] ?? 0)))).toBeLessThan(520);
  },
);

test.each([
  ['cannot be stored', 200, () => ({ code: () => {} })],
  ['throw', 5, fail],
])(
  'in a burst of 2,000 events, those that %s cause few extra writes, and all other events run',
  async (_, every, spoil) => {
    const add = assign<
      { n: number; code?: unknown },
      AnyEventObject,
      undefined,
      AnyEventObject,
      never
    >(({ context, event }) => (event.isBad ? spoil() : { n: context.n + 1 }));
    const machine = createMachine({ context: { n: 0 }, on: { add: { actions: add } } });
    const site = await EntityNodes.start(() => [{ name: 'counters', machine }]);
    const writes = spyOnStore('write');
    for (const n of upTo(2_000))
      site.get('counters', 'c').send({ type: 'add', isBad: n % every === 1 });
    await site.sim.advance(2_000);
    expect(await site.context('counters', 'c')).toEqual({ n: 2_000 - 2_000 / every });
    expect(writes.mock.calls.length).toBeLessThan(100);
  },
);
