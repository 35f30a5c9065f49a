/**
 * The totals by state, on each store, while one stored state name means different states in two
 * versions.
 */
import { expect, onTestFinished, test, vi } from 'vitest';
import { entities, memoryStore } from '../../../src/durable/index.ts';
import { MemorySession } from '../../../src/durable/store/memory/memory-session.ts';
import { LISTS } from '../../../src/limits/durable.ts';
import { InventoryReader } from '../../../src/operations/inventory/reader.ts';
import { LocalNode } from '../../support/local-node.ts';
import { expectTotals, first, NAME, second } from './state-totals.fixtures.ts';

test(NAME, () => expectTotals(memoryStore()));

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
