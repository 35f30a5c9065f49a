/** Nodes of the last release and of today's build find each other in a store, and share a kind. */

import { describe, expect, test } from 'vitest';
import { LAST_RELEASE } from '../../harness/release.mjs';
import type { Build } from './member.ts';
import { startBoth } from './mixed.fixtures.ts';
import { describeStores, sqliteCluster } from './mixed-cluster.ts';
import { expectAuditOfHistories, ordersAt } from './orders.ts';
import { describeLastRelease } from './release.ts';

describeLastRelease('entities in one cluster with release', () => {
  describeStores((openCluster) => {
    test('both builds share a kind, and today’s node takes over when the old node, which started first, is killed', () =>
      shareOrders(LAST_RELEASE));
    test('both builds share a kind, and the old node takes over when today’s node, which started first, is killed', () =>
      shareOrders('today'));

    async function shareOrders(first: Build): Promise<void> {
      const site = await openCluster();
      const { a, b, keys } = await startBoth(site, first);
      const [viaA, viaB] = [ordersAt(a), ordersAt(b)];
      const logAt = (key: string) =>
        expect.poll(async () => (await viaB.snapshot(key))?.context.log);

      for (const key of keys) {
        const note = { type: 'note', text: 'asked' };
        expect([await viaA.ask(key, note, 'n'), await viaB.ask(key, note, 'n')]).toEqual([1, 1]);
        await expect(viaB.ask(key, { type: 'unknown' })).rejects.toMatchObject({
          reason: 'no_transition',
        });
        await viaA.ask(key, { type: 'pay' });
        await logAt(key).toEqual(['asked', 'charged']);
        await viaB.ask(key, { type: 'quote' });
        await logAt(key).toEqual(['asked', 'charged', '1 booked']);
        for (const via of [viaA, viaB]) await via.post(key, { type: 'note', text: 'posted' }, 'p');
        await logAt(key).toEqual(['asked', 'charged', '1 booked', 'posted']);
        await viaA.ask(key, { type: 'refund', failsOn: 'a' });
      }
      for (const key of keys) {
        for (const via of [viaA, viaB]) {
          expect(await via.keys({ where: { customer: key } })).toEqual([key]);
          const notes = (await via.history(key)).filter(({ event }) => event.type === 'note');
          expect(notes).toMatchObject([
            { event: { text: 'asked' } },
            { event: { text: 'posted' } },
          ]);
        }
      }
      await viaA.create('resting', 'ann');
      await viaB.ask('resting', { type: 'reserve' });
      for (const via of [viaA, viaB])
        expect(await via.keys({ in: 'reserved' })).toEqual(['resting']);

      // A refund on `a` keeps failing, until `b` takes its order over.
      await a.kill();
      await expect.poll(() => viaB.keys({ in: 'refunding' })).toEqual([]);
      for (const key of keys) {
        await logAt(key).toEqual(['asked', 'charged', '1 booked', 'posted', 'refunded']);
      }
      await expectAuditOfHistories(site, b);
    }
  });

  describe('the options of `retry`', () => {
    test('are accepted by owners of both builds', async () => {
      const { b, keys } = await startBoth(sqliteCluster());
      const retry = (key: string, options: object) =>
        b.run(
          ({ shop }, id, given) => shop.orders.retry(id, given).catch(({ reason }) => reason),
          ...([key, options] as const),
        );
      const outcomes = (options: object) => Promise.all(keys.map((key) => retry(key, options)));
      expect(await outcomes({ restart: true })).toEqual([false, false]);
      expect(await outcomes({ resetAttempts: true })).toEqual([false, false]);
    });
  });
});
