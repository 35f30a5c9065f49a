import { expect, test } from 'vitest';
import { defineKind, entities, memoryStore } from '../../src/durable/index.ts';
import { callProgram } from '../support/call-program.ts';
import { LocalNode } from '../support/local-node.ts';
import { machine } from './deferred.fixtures.ts';

test('`show` counts the deferred events that wait in the store', async () => {
  const node = await LocalNode.start({ nodeName: 'shop', store: memoryStore() });
  const orders = entities(node.cluster, defineKind({ name: 'orders', machine, maxDeferred: 200 }));
  const order = await orders.create('o');
  await Promise.all(Array.from({ length: 103 }, () => order.post({ type: 'paid' })));
  await expect.poll(() => order.snapshot()).toMatchObject({ overflow: { paid: 3 } });
  const { stdout } = await callProgram(['show', 'orders/o', '--seed', node.id]);
  expect(stdout).toContain('\ndeferred: paid, 3 more in the store\n');
});
