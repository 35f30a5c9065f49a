import { expect, test } from 'vitest';
import { Routes } from '../../../src/durable/routing/routes.ts';

test('the route to a shard follows the owner with the highest epoch, whatever the order of the reports', () => {
  const routes = new Routes();
  routes.learn('orders', 7, 'first', 1);
  routes.learn('orders', 7, 'third', 3);
  routes.learn('orders', 7, 'second', 2);
  expect([...routes.owners()]).toEqual([['third', [{ kind: 'orders', shard: 7, epoch: 3 }]]]);
});
