import { expect, test } from 'vitest';
import { counter } from './machines.ts';
import { Service } from './service.ts';

test('a first event whose ask times out during a slow read does not create the entity', async () => {
  const service = await Service.start({
    kinds: () => [{ name: 'counters', machine: counter }],
    fate: (statement) => ({ delayMs: statement === 'read' ? 100 : 1, replyMs: 1 }),
  });
  const { simulation } = service;
  const order = service.of<typeof counter>('counters').get('a');
  const late = order.ask({ type: 'add', number: 1 }, { timeoutMs: 50 }).catch((error) => error);
  expect(await simulation.settle(late)).toMatchObject({ reason: 'timeout' });
  await simulation.advance(1_000);
  expect(await simulation.settle(order.snapshot())).toBeUndefined();
  expect(await simulation.settle(order.ask({ type: 'add', number: 2 }))).toBe(1);
});
