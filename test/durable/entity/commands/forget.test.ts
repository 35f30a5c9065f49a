import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { counter } from '../../entities/machines.ts';
import { Service } from '../../entities/service.ts';

const machine = createMachine({
  initial: 'open',
  states: { open: { on: { close: 'closed' } }, closed: { type: 'final' } },
});

test('a finished entity is deleted after `forgetAfterMs`, even if it is asleep by then', {
  tags: 'slow',
}, async () => {
  const times = { idleMs: 50, forgetAfterMs: 300 };
  const service = await Service.start({ kinds: () => [{ name: 'orders', machine, ...times }] });
  const { simulation, store } = service;
  const order = service.of<typeof machine>('orders').get('o-17');
  await simulation.settle(order.ask({ type: 'close' }));
  const session = await store.open('default', simulation.clock);
  const stored = () => simulation.settle(session.list({ kind: 'orders', limit: 10 }));
  await simulation.advance(250);
  expect(await stored()).toMatchObject([{ key: 'o-17', state: 'closed' }]);
  await simulation.advance(1_000);
  expect(await stored()).toEqual([]);
});

test('a finished entity is deleted after `forgetAfterMs`, even if its idle time is much longer', async () => {
  const service = await Service.start({
    nodes: ['n1'],
    kinds: () => [{ name: 'orders', machine, forgetAfterMs: 2_000 }],
  });
  const { simulation } = service;
  const order = service.of<typeof machine>('orders').get('o-17');
  await simulation.settle(order.ask({ type: 'close' }));
  await simulation.advance(1_800);
  expect(await simulation.settle(order.snapshot())).toMatchObject({ status: 'done' });
  await simulation.advance(400);
  expect(await simulation.settle(order.snapshot())).toBeUndefined();
});

test('after `forget`, a repeated `once` key runs nothing and resolves to undefined, because its reply was erased', {
  tags: 'slow',
}, async () => {
  const service = await Service.start({ kinds: () => [{ name: 'counters', machine: counter }] });
  const { simulation } = service;
  const counters = service.of<typeof counter>('counters');
  const order = counters.get('o-17');
  const pay = () => simulation.settle(order.ask({ type: 'add', number: 1 }, { once: 'pay-1' }));
  expect(await simulation.settle(order.ask({ type: 'add', number: 0 }))).toBe(1);
  expect(await pay()).toBe(2);
  await simulation.settle(counters.forget('o-17'));
  expect(await pay()).toBeUndefined();
  await simulation.advance(1_000);
  expect(await simulation.settle(order.snapshot())).toBeUndefined();
  expect(await simulation.settle(order.ask({ type: 'add', number: 2 }, { once: 'new' }))).toBe(1);
});
