import { expect, test } from 'vitest';
import { counter } from '../../entities/machines.ts';
import { Service } from '../../entities/service.ts';
import { listByFind } from '../../store/list.ts';
import { machine } from './forget.fixtures.ts';

test('a finished entity is deleted after `forgetAfterMs`, even if it is asleep by then', async () => {
  const times = { idleMs: 50, forgetAfterMs: 300 };
  const service = await Service.start({ kinds: () => [{ name: 'orders', machine, ...times }] });
  const { simulation, store } = service;
  const order = service.of<typeof machine>('orders').get('o-17');
  await simulation.settle(order.ask({ type: 'close' }));
  const session = await store.open('default', simulation.clock);
  const stored = () => simulation.settle(listByFind(session, { kind: 'orders', limit: 10 }));
  await simulation.advance(250);
  expect(await stored()).toMatchObject([{ key: 'o-17', state: 'closed' }]);
  await simulation.advance(1_000);
  expect(await stored()).toEqual([]);
});

test('after `forget`, a repeated `once` key runs nothing and resolves to undefined, because its reply was erased', async () => {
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
