/** A `retry` or a `forget` waits for the entity's own work, also after a failed write. */
import { expect, test } from 'vitest';
import { createMachine, fromCallback, fromPromise } from 'xstate';
import { serviceOf } from '../../../src/durable/entities.ts';
import type { StatementFate } from '../../../src/durable/store/memory/memory-session.ts';
import { fieldsOf } from '../../../src/fields.ts';
import { ASKER, Service } from './service.ts';

const FINE = { delayMs: 1, replyMs: 1 };
const REFUSED = { lost: 'refused' } as const;

/** `writes` queues the simulated outcomes of the next writes. */
async function shop() {
  const log: string[] = [];
  const writes: StatementFate[] = [];
  const hang = fromPromise(() => new Promise(() => log.push('charge')));
  const machine = createMachine({
    initial: 'open',
    states: {
      open: { on: { pay: 'charging', cancel: { actions: () => log.push('refund') } } },
      charging: { invoke: { src: hang } },
    },
  });
  const service = await Service.start({
    nodes: ['n1'],
    kinds: () => [{ name: 'orders', machine }],
    fate: (statement) => (statement === 'write' ? (writes.shift() ?? null) : null),
  });
  const orders = (node?: string) => service.of<typeof machine>('orders', node);
  return { simulation: service.simulation, orders, log, writes };
}

test('`retry` with `restart` resolves only when the invocation has started again, even if writes fail first', async () => {
  const { simulation, orders, log, writes } = await shop();
  await simulation.settle(orders().get('a').ask({ type: 'pay' }));
  await simulation.advance(100);
  const { router } = serviceOf(simulation.node(ASKER).cluster);
  writes.push(...Array.from({ length: 4 }, () => REFUSED));
  const answer = router.manage('orders', 'a', { type: 'retry', restarts: true }, {});
  expect(await simulation.settle(answer)).toBe(true);
  expect(log).toEqual(['charge', 'charge']);
});

test('the actions of a stored event run before a forget, also after a failed write', async () => {
  const { simulation, orders, log, writes } = await shop();
  // The process dies between the write of the event and its action.
  writes.push({ lost: 'reply' });
  orders('n1').get('a').send({ type: 'cancel' });
  await simulation.advance(100);
  simulation.kill('n1', { power: false });
  expect(log).toEqual([]);
  // The first write of the next process increments the entity's count of attempts.
  writes.push({ ...FINE, replyMs: 500 }, REFUSED);
  simulation.start('n1');
  await simulation.settle(orders('n1').forget('a'));
  expect([log, writes]).toEqual([['refund'], []]);
  expect(await simulation.settle(orders().get('a').snapshot())).toBeUndefined();
});

/** A charge hangs while a callback triggers a reminder every 5 ms. A write takes 20 ms. */
async function busyShop() {
  const charges: string[] = [];
  const reminders: unknown[] = [];
  const hang = fromPromise(() => new Promise(() => charges.push('charge')));
  const ticks = fromCallback(({ sendBack }) => {
    const { clock } = service.simulation;
    const tick = () => {
      sendBack({ type: 'tick' });
      timer = clock.setTimeout(tick, 5);
    };
    let timer = clock.setTimeout(tick, 5);
    return () => clock.clearTimeout(timer);
  });
  const machine = createMachine({
    invoke: [{ src: hang }, { src: ticks }],
    on: { tick: { actions: (args) => reminders.push(fieldsOf(args).key) } },
  });
  const service: Service = await Service.start({
    nodes: ['n1'],
    kinds: () => [{ name: 'orders', machine }],
    fate: (statement) => (statement === 'write' ? { delayMs: 10, replyMs: 10 } : null),
  });
  const { simulation } = service;
  await simulation.settle(service.of<typeof machine>('orders').get('a').ask({ type: 'tick' }));
  await simulation.advance(100);
  const { router } = serviceOf(simulation.node('n1').cluster);
  const restart = (timeoutMs: number) =>
    simulation.settle(
      router.manage('orders', 'a', { type: 'retry', restarts: true }, { timeoutMs }),
    );
  return { simulation, restart, charges, reminders };
}

test('`retry` with `restart` completes in an entity that gets events continuously, and repeats no action', async () => {
  const { simulation, restart, charges, reminders } = await busyShop();
  expect(await restart(1_000)).toBe(true);
  expect(charges).toEqual(['charge', 'charge']);
  await simulation.advance(100);
  expect(reminders).toEqual([...new Set(reminders)]);
});

test('a busy entity keeps running when its restart times out', async () => {
  const { simulation, restart, reminders } = await busyShop();
  for (const timeoutMs of [10, 30, 50, 70]) {
    await expect(restart(timeoutMs)).rejects.toMatchObject({ reason: 'timeout' });
    await simulation.advance(200);
    const before = reminders.length;
    await simulation.advance(100);
    expect(reminders.length).toBe(before + 20);
  }
  expect(reminders).toEqual([...new Set(reminders)]);
});

test('an endless chain of actions blocks a restart only until its timeout', async () => {
  const machine = createMachine({
    invoke: { src: fromPromise(() => new Promise(() => {})) },
    on: { next: { actions: ({ self }) => self.send({ type: 'next' }) } },
  });
  const service = await Service.start({ nodes: ['n1'], kinds: () => [{ name: 'jobs', machine }] });
  const { simulation } = service;
  const jobs = service.of<typeof machine>('jobs');
  jobs.get('a').send({ type: 'next' });
  await simulation.advance(20);
  const { router } = serviceOf(simulation.node(ASKER).cluster);
  const answer = router.manage('jobs', 'a', { type: 'retry', restarts: true }, { timeoutMs: 100 });
  await expect(simulation.settle(answer)).rejects.toMatchObject({ reason: 'timeout' });
  await simulation.settle(jobs.forget('a'));
  expect(await simulation.settle(jobs.get('a').snapshot())).toBeUndefined();
});
