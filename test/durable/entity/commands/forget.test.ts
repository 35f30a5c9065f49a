import { expect, test } from 'vitest';
import { Service } from '../../entities/service.ts';
import { machine } from './forget.fixtures.ts';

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
