import { expect } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, type EntityStore, entities, migrateAll } from '../../../src/durable/index.ts';
import { InventoryReader } from '../../../src/operations/inventory/reader.ts';
import { LocalNode } from '../../support/local-node.ts';

export const first = defineKind({
  name: 'orders',
  machine: createMachine({ id: 'order', initial: 'open', states: { open: {} } }),
});

export const second = defineKind({
  name: 'orders',
  version: 2,
  migrate: { 1: { states: { open: 'unpaid' } } },
  machine: createMachine({
    id: 'order',
    initial: 'open',
    states: { open: { meta: { stuckAfterMs: 1 } }, unpaid: { meta: { stuckAfterMs: 1 } } },
  }),
});

export async function expectTotals(store: EntityStore): Promise<void> {
  const { cluster } = await LocalNode.start({ nodeName: 'shop', store });
  const old = entities(cluster, first);
  for (const key of ['a', 'b']) await old.create(key);
  await old.stop();
  const orders = entities(cluster, second);
  await orders.create('c');
  await expect.poll(() => orders.count({ olderThanMs: 10 })).toBe(3);
  const [a, , c] = (await orders.list()).map(({ since }) => since.getTime());
  const reader = new InventoryReader(cluster);
  const states = async () =>
    (await reader.counts()).machines.find(({ machine }) => machine === 'entity:orders')?.states;
  const expected = { 'order.unpaid': { count: 2, stuck: 2 }, 'order.open': { count: 1, stuck: 1 } };

  const found = await states();
  expect(found).toMatchObject(expected);
  // The reader shifts both times by its estimate of the node's clock.
  const apartMs = Number(found?.['order.open']?.oldest) - Number(found?.['order.unpaid']?.oldest);
  expect(apartMs).toBeCloseTo(Number(c) - Number(a), 0);
  const [view] = await reader.find('a', { machines: ['entity:orders'] });
  expect(Object.keys(view?.states ?? {})).toEqual(['order.unpaid']);

  await migrateAll(second, { store });
  await expect.poll(states).toMatchObject(expected);
}

export const NAME =
  'counts, ages and stuck entities are reported under the migrated state of each record';
