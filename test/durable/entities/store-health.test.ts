/**
 * A store in which leases are renewed normally may still fail writes, lose commits, or fall behind
 * on cleanup.
 */
import { expect, test, vi } from 'vitest';
import { MemorySession } from '../../../src/durable/store/memory/memory-session.ts';
import { StoreError } from '../../../src/errors/stores.ts';
import { EntityNodes } from './entity-nodes.ts';
import { lists } from './store-health.fixtures.ts';

test('persistent write failures are reported, reach the ask, and make the node not ready', async () => {
  const site = await EntityNodes.start(lists);
  const { cluster } = site.sim.node('n1');
  const full = new StoreError('memory', 'full', 'undone', { cause: new Error('No space left') });
  const write = vi.spyOn(MemorySession.prototype, 'write').mockRejectedValue(full);
  expect(await site.outcome(site.get('lists', 'a').ask({ type: 'add', n: 1 }))).toMatchObject({
    cause: { cause: { message: 'No space left' } },
  });
  expect(await cluster.ready()).toMatchObject({
    isReady: false,
    detail: expect.stringContaining('No space left'),
  });
  await site.sim.advance(1_000);
  write.mockRestore();
  await site.outcome(site.get('lists', 'a').ask({ type: 'add', n: 2 }));
  expect(await cluster.ready()).toMatchObject({ isReady: true });
  expect(site.told).toEqual(['store.failed', 'store.recovered']);
  expect(await site.context('lists', 'a')).toEqual({ seen: [2] });
});

test('a transient write failure is not reported', async () => {
  const site = await EntityNodes.start(lists);
  vi.spyOn(MemorySession.prototype, 'write').mockRejectedValueOnce(
    new StoreError('memory', 'timeout', 'undone'),
  );
  expect(await site.outcome(site.get('lists', 'a').ask({ type: 'look' }))).toEqual([]);
  await site.sim.advance(60_000);
  expect(site.told).toEqual([]);
});

test('a store whose count of lease renewals goes backwards is reported once with `store.rewound`', async () => {
  const site = await EntityNodes.start(lists);
  const { renew } = MemorySession.prototype;
  await site.sim.advance(10_000);
  vi.spyOn(MemorySession.prototype, 'renew').mockImplementation(async function (
    this: MemorySession,
    life,
  ) {
    const { isMine, lives } = await renew.call(this, life);
    return { isMine, lives: lives.map((row) => ({ ...row, beat: row.beat - 5 })) };
  });
  await site.sim.advance(60_000);
  expect(site.told).toEqual(['store.rewound']);
  expect(await site.outcome(site.get('lists', 'a').ask({ type: 'look' }))).toEqual([]);
});

test('a cleanup continues until a call leaves no rows behind', async () => {
  const site = await EntityNodes.start(lists);
  const clean = vi.spyOn(MemorySession.prototype, 'clean');
  for (const rows of [1_000, 2_000, 1_000, 999]) clean.mockResolvedValueOnce(rows);
  await site.sim.advance(65_000);
  expect(clean).toHaveBeenCalledTimes(4);
});
