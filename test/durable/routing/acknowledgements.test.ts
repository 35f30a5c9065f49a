import { expect, onTestFinished, test, vi } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { Acknowledgements } from '../../../src/durable/routing/acknowledgements.ts';
import { LocalNode } from '../../support/local-node.ts';

test('the id of an acknowledged reply is sent once, and only to the entity that it came from', () => {
  const known = new Acknowledgements();
  known.add('orders/a', 'first');
  known.add('orders/a', 'second');
  expect(known.take('orders/b')).toEqual([]);
  expect(known.take('orders/a')).toEqual(['first', 'second']);
  expect(known.take('orders/a')).toEqual([]);
});

test('an event carries at most 1,000 acknowledged ids, and beyond 100,000 stored ids those of the oldest entity are evicted', () => {
  const known = new Acknowledgements();
  known.add('orders/a', 'oldest');
  for (let id = 0; id < 100_000; id += 1) known.add('orders/b', String(id));
  expect(known.take('orders/a')).toEqual([]);
  expect(known.take('orders/b')).toHaveLength(1_000);
  expect(known.take('orders/b')[0]).toBe('1000');
});

test('a full table of acknowledgements evicts 1,000 ids at a time, because finding the oldest is slow', () => {
  const known = new Acknowledgements();
  for (let key = 0; key <= 100_000; key += 1) known.add(`orders/${key}`, 'id');
  expect(known.take('orders/1000')).toEqual([]);
  expect(known.take('orders/1001')).toEqual(['id']);
});

test('forgetting an entity frees the room of its acknowledged ids', () => {
  const known = new Acknowledgements();
  known.add('orders/a', 'oldest');
  for (let id = 0; id < 99_999; id += 1) known.add('orders/b', String(id));
  known.forget('orders/b');
  known.add('orders/c', 'newest');
  expect(known.take('orders/b')).toEqual([]);
  expect(known.take('orders/a')).toEqual(['oldest']);
});

test('a node keeps no acknowledgements for an entity whose result it has received', async () => {
  const { cluster } = await LocalNode.start({ nodeName: 'shop', store: memoryStore() });
  const machine = createMachine({
    initial: 'open',
    states: { open: { on: { close: 'closed' } }, closed: { type: 'final' } },
  });
  const order = await entities(cluster, defineKind({ name: 'orders', machine })).create('a');
  await order.ask({ type: 'close' });
  await order.result();
  const take = vi.spyOn(Acknowledgements.prototype, 'take');
  onTestFinished(() => take.mockRestore());
  await expect(order.ask({ type: 'close' })).rejects.toMatchObject({ reason: 'finished' });
  expect(take.mock.results).toEqual([{ type: 'return', value: [] }]);
});
