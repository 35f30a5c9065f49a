import { expect, test, vi } from 'vitest';
import { MemorySession } from '../../../src/durable/store/memory/memory-session.ts';
import { StoreError } from '../../../src/errors/stores.ts';
import { EntityNodes } from './entity-nodes.ts';
import { lists } from './store-health.fixtures.ts';

test('an entity whose writes keep failing while others succeed is reported once', async () => {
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

test('a long failure of all writes is not reported per entity', async () => {
  const site = await EntityNodes.start(lists);
  const timeout = new StoreError('memory', 'timeout', 'undone');
  vi.spyOn(MemorySession.prototype, 'write').mockRejectedValue(timeout);
  await site.outcome(site.get('lists', 'a').post({ type: 'add', n: 1 }));
  await site.sim.advance(60_000);
  expect(site.told).toEqual(['store.failed']);
});
