import { expect, test } from 'vitest';
import { Acknowledgements } from '../../../src/durable/routing/acknowledgements.ts';

test('an id is sent once, to its own entity', () => {
  const known = new Acknowledgements();
  known.add('orders/a', 'first');
  known.add('orders/a', 'second');
  expect(known.take('orders/b')).toEqual([]);
  expect(known.take('orders/a')).toEqual(['first', 'second']);
  expect(known.take('orders/a')).toEqual([]);
});

test('an event carries 1,000 ids, and beyond 10,000 the oldest entity is forgotten', () => {
  const known = new Acknowledgements();
  known.add('orders/a', 'oldest');
  for (let id = 0; id < 10_000; id += 1) known.add('orders/b', String(id));
  expect(known.take('orders/a')).toEqual([]);
  expect(known.take('orders/b')).toHaveLength(1_000);
  expect(known.take('orders/b')[0]).toBe('1000');
});
