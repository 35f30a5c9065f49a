/** The tests that every store must pass for `limit()` and for queued steps. */
import { describe, expect, test } from 'vitest';
import { advancedDue, queuedDue } from '../../../src/durable/record/due-times.ts';
import type {
  LeaseId,
  StoreSession,
  WriteRequest,
} from '../../../src/durable/store/entity-store.ts';

type NewRecord = (life: LeaseId, key: string, changes?: Partial<WriteRequest>) => WriteRequest;

export function limitContract(session: () => Promise<StoreSession>, newRecord: NewRecord): void {
  describe('the row of a limit', () => {
    const swap = (was: number | null, tag: number) => ({
      name: 'mail',
      was,
      tag,
      body: Buffer.of(0, tag),
    });

    test('is replaced only with its current tag, and comes with the time of the store', async () => {
      const on = await session();
      const empty = await on.readLimit('mail');
      expect(empty).toEqual({ tag: null, body: null, now: expect.any(Number) });
      expect(new Date(empty.now).getUTCFullYear()).toBe(new Date().getUTCFullYear());
      expect(await on.swapLimit(swap(null, 1))).toMatchObject({ tag: 1 });
      expect(await on.swapLimit(swap(null, 2))).toMatchObject({ tag: 1 });
      expect(await on.swapLimit(swap(1, 3))).toMatchObject({ tag: 3 });
      const lost = await on.swapLimit(swap(1, 4));
      expect([lost.tag, [...(lost.body ?? [])]]).toEqual([3, [0, 3]]);
      expect(await on.readLimit('mail')).toMatchObject({ tag: 3 });
      expect(await on.readLimit('sms')).toMatchObject({ tag: null });
      expect(await (await session()).readLimit('mail')).toMatchObject({ tag: null });
    });

    test('has one winner among concurrent swaps, which all of them see', async () => {
      const on = await session();
      const rows = await Promise.all([1, 2, 3, 4].map((tag) => on.swapLimit(swap(null, tag))));
      expect(new Set(rows.map(({ tag }) => tag)).size).toBe(1);
    });
  });

  test('entities with queued steps are due oldest first, and neither they nor entities that report progress count as stuck', async () => {
    const on = await session();
    const dues = {
      young: queuedDue(1_500),
      old: queuedDue(1_000),
      silent: advancedDue(1_999),
      advancing: advancedDue(2_000),
      running: 1,
    };
    const { kind, shard } = newRecord(7, 'any');
    await on.join(7, 'a', [{ kind, version: 1 }], shard + 1);
    await on.claim(7, [{ kind, shard, epoch: 0 }]);
    for (const [key, due] of Object.entries(dues)) await on.write(newRecord(7, key, { due }));
    const found = await on.due([{ kind, shard }], queuedDue(9_000), 10);
    expect(found.map(({ key }) => key)).toEqual(['old', 'young']);
    const query = { kind, states: ['open'], before: 2_000, maxRows: 99 };
    expect(await on.stays(query)).toEqual({ count: 2, isCut: false });
  });
}
