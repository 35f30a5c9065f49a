/**
 * A store in which leases are renewed normally may still fail writes, lose commits, or fall behind
 * on cleanup.
 */
import { afterEach, expect, test, vi } from 'vitest';
import { MemorySession } from '../../../src/durable/store/memory/memory-session.ts';
import { StoreError } from '../../../src/errors/stores.ts';
import { EntityNodes, list } from './entity-nodes.ts';

const lists = () => [{ name: 'lists', machine: list }];

afterEach(() => {
  vi.restoreAllMocks();
});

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

test('an entity whose writes keep failing while others succeed is reported once', {
  tags: 'slow',
}, async () => {
  const site = await EntityNodes.start(lists);
  const { write } = MemorySession.prototype;
  const locked = vi.spyOn(MemorySession.prototype, 'write').mockImplementation(async function (
    this: MemorySession,
    request,
  ) {
    if (request.key === 'a') throw new StoreError('memory', 'timeout', 'undone');
    return write.call(this, request);
  });
  await site.outcome(site.get('lists', 'a').post({ type: 'add', n: 1 }));
  for (let n = 0; n < 60; n += 1) {
    await site.outcome(site.get('lists', 'b').ask({ type: 'add', n }));
    await site.sim.advance(1_000);
    if (n === 7) expect(site.told).toEqual([]);
  }
  expect(site.told).toEqual([
    'entity.troubled lists/a: StoreError: The memory store has not answered in time (undone): each write of this entity has failed for 10 s, while others succeed. An open transaction may hold one of its rows',
  ]);
  expect(await site.sim.node('n1').cluster.ready()).toMatchObject({ isReady: true });
  locked.mockRestore();
  await site.sim.advance(1_000);
  expect(await site.context('lists', 'a')).toEqual({ seen: [1] });
});

test('a long failure of all writes is not reported per entity', { tags: 'slow' }, async () => {
  const site = await EntityNodes.start(lists);
  const timeout = new StoreError('memory', 'timeout', 'undone');
  vi.spyOn(MemorySession.prototype, 'write').mockRejectedValue(timeout);
  await site.outcome(site.get('lists', 'a').post({ type: 'add', n: 1 }));
  await site.sim.advance(60_000);
  expect(site.told).toEqual(['store.failed']);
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
