/**
 * The totals by state, on each store, while one stored state name means different states in two
 * versions.
 */
import pg from 'pg';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createMachine } from 'xstate';
import {
  defineKind,
  type EntityStore,
  entities,
  memoryStore,
  migrateAll,
  postgresStore,
  sqliteStore,
} from '../../../src/durable/index.ts';
import { MemorySession } from '../../../src/durable/store/memory/memory-session.ts';
import { LISTS } from '../../../src/limits/durable.ts';
import { InventoryReader } from '../../../src/operations/inventory/reader.ts';
import { LocalNode } from '../../support/local-node.ts';
import { describePostgres, PostgresServer } from '../../support/postgres-server.ts';
import { describeSqlite, newFile } from '../../support/sqlite.ts';

const first = defineKind({
  name: 'orders',
  machine: createMachine({ id: 'order', initial: 'open', states: { open: {} } }),
});

const second = defineKind({
  name: 'orders',
  version: 2,
  migrate: { 1: { states: { open: 'unpaid' } } },
  machine: createMachine({
    id: 'order',
    initial: 'open',
    states: { open: { meta: { stuckAfterMs: 1 } }, unpaid: { meta: { stuckAfterMs: 1 } } },
  }),
});

async function expectTotals(store: EntityStore): Promise<void> {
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

const NAME = 'counts, ages and stuck entities are reported under the migrated state of each record';

test(NAME, () => expectTotals(memoryStore()));

describeSqlite('on SQLite', () => {
  test(NAME, { tags: 'slow' }, () => expectTotals(sqliteStore(newFile())));
});

describePostgres('on PostgreSQL', () => {
  test(NAME, { tags: 'slow' }, async () => {
    const server = await PostgresServer.start();
    onTestFinished(() => server.stop());
    const pool = new pg.Pool(server.options);
    onTestFinished(() => pool.end());
    await expectTotals(postgresStore(pool));
  });
});

test('timers run between the pages of a count of stuck entities', async () => {
  const { cluster } = await LocalNode.start({ nodeName: 'shop', store: memoryStore() });
  const old = entities(cluster, first);
  await Promise.all(Array.from({ length: LISTS.maxPageItems }, (_, at) => old.create(`${at}`)));
  await old.stop();
  const orders = entities(cluster, second);
  await expect.poll(() => orders.count({ olderThanMs: 10 })).toBe(LISTS.maxPageItems);
  const order: string[] = [];
  const { find } = MemorySession.prototype;
  const spy = vi.spyOn(MemorySession.prototype, 'find');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(async function (this: MemorySession, search) {
    const found = await find.call(this, search);
    if (search.order !== 'since' || search.limit !== LISTS.maxPageItems) return found;
    order.push('page');
    if (search.after === null) setTimeout(() => order.push('timer'), 0);
    return found;
  });
  await new InventoryReader(cluster).counts();
  expect(order.slice(0, 3)).toEqual(['page', 'timer', 'page']);
});
