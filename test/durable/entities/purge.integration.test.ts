import { expect, onTestFinished, test, vi } from 'vitest';
import { MemoryTables } from '../../../src/durable/store/memory/memory-tables.ts';
import { haltedWith } from './purge.fixtures.ts';

test.each([2, 300])(
  '`forget` with `purge` drops %i waiting posts, but not a later post',
  async (posts) => {
    const site = await haltedWith(posts);
    expect(await site.outcome(site.of('lists').forget('a', { purge: true }))).toBeUndefined();
    await site.sim.advance(3_000);
    expect([await site.context('lists', 'a'), await site.deadRows('lists')]).toEqual([
      undefined,
      [],
    ]);
    await site.outcome(site.get('lists', 'a').post({ type: 'add', n: 'later' }));
    await site.sim.advance(3_000);
    expect(await site.context('lists', 'a')).toEqual({ seen: ['later'] });
  },
);

test('`purge` continues after a failed write', async () => {
  const site = await haltedWith(300);
  const { write } = MemoryTables.prototype;
  const pages: number[] = [];
  const spy = vi.spyOn(MemoryTables.prototype, 'write');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(function (this: MemoryTables, request) {
    const isSecond = request.ran?.length && pages.push(request.ran.length) === 2;
    return !isSecond && write.call(this, request);
  });
  expect(await site.outcome(site.of('lists').forget('a', { purge: true }))).toBeUndefined();
  await site.sim.advance(3_000);
  expect([pages, await site.context('lists', 'a')]).toEqual([[256, 44, 44], undefined]);
});
