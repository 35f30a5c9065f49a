import { expect, onTestFinished, test, vi } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { Acknowledgements } from '../../../src/durable/routing/acknowledgements.ts';
import { LocalNode } from '../../support/local-node.ts';

test('an id is sent once, to its own entity', () => {
  const known = new Acknowledgements();
  known.add('orders/a', 'first');
  known.add('orders/a', 'second');
  expect(known.take('orders/b')).toEqual([]);
  expect(known.take('orders/a')).toEqual(['first', 'second']);
  expect(known.take('orders/a')).toEqual([]);
});

test('an event carries 1,000 ids, and beyond 100,000 the oldest entity is evicted', () => {
  const known = new Acknowledgements();
  known.add('orders/a', 'oldest');
  for (let id = 0; id < 100_000; id += 1) known.add('orders/b', String(id));
  expect(known.take('orders/a')).toEqual([]);
  expect(known.take('orders/b')).toHaveLength(1_000);
  expect(known.take('orders/b')[0]).toBe('1000');
});

test('a full table evicts 1,000 ids at a time, because finding the oldest is slow', () => {
  const known = new Acknowledgements();
  for (let key = 0; key <= 100_000; key += 1) known.add(`orders/${key}`, 'id');
  expect(known.take('orders/1000')).toEqual([]);
  expect(known.take('orders/1001')).toEqual(['id']);
});

test('the ids of a forgotten entity make room for others', () => {
  const known = new Acknowledgements();
  known.add('orders/a', 'oldest');
  for (let id = 0; id < 99_999; id += 1) known.add('orders/b', String(id));
  known.forget('orders/b');
  known.add('orders/c', 'newest');
  expect(known.take('orders/b')).toEqual([]);
  expect(known.take('orders/a')).toEqual(['oldest']);
});

test('a node keeps no id for an entity whose result it has received', async () => {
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
