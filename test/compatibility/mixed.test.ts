/** Nodes of a release and of today's build find each other in a store, and share a kind. */

import { expect, test } from 'vitest';
import type { Release } from '../../harness/release.mjs';
import { describeSqlite } from '../support/sqlite.ts';
import { command } from './command.ts';
import type { Build, StartedMember } from './member.ts';
import { describeStores, type MixedCluster, sqliteCluster } from './mixed-cluster.ts';
import { expectAuditOfHistories, ordersAt } from './orders.ts';
import { describeReleases } from './release.ts';

const PROBES = Array.from({ length: 16 }, (_, index) => `o-${index}`);

/** Resolves once both builds run entities, with the key of an order that each of them runs. */
async function startBoth(site: MixedCluster, release: Release, first: Build = release) {
  const a = await site.startShop(first, 'a');
  const b = await site.startShop(first === release ? 'today' : release, 'b');
  const orders = ordersAt(a);
  await Promise.all(PROBES.map((key) => orders.create(key, key)));
  const owners = () => Promise.all(PROBES.map((key) => orders.ask(key, { type: 'whichBuild' })));
  let builds: unknown[] = [];
  const haveSettled = async () => {
    const before = builds.join();
    builds = await owners();
    return new Set(builds).size === 2 && builds.join() === before;
  };
  await expect.poll(haveSettled, { interval: 500 }).toBe(true);
  const keyOn = (build: Build) => String(PROBES[builds.indexOf(build)]);
  return { a, b, keys: [keyOn(release), keyOn('today')] };
}

describeReleases('entities in one cluster with release', testEntities, { since: '0.1.0-c' });

function testEntities(release: Release): void {
  describeStores((openCluster) => {
    test('both builds share a kind, and today’s node takes over when the old node, which started first, is killed', () =>
      shareOrders(release));
    test(
      'both builds share a kind, and the old node takes over when today’s node, which started first, is killed',
      { tags: 'full' },
      () => shareOrders('today'),
    );

    async function shareOrders(first: Build): Promise<void> {
      const site = await openCluster();
      const { a, b, keys } = await startBoth(site, release, first);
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

  describeSqlite('the command of each build', () => {
    test('prints the fields that the release prints, whichever build runs the entity', {
      tags: 'full',
    }, async () => {
      const { a, keys } = await startBoth(sqliteCluster(), release);
      for (const key of keys) {
        const ask = ['ask', `orders/${key}`, '{"type":"note","text":"typed"}', '--once', 'typed'];
        for (const args of [ask, ['snapshot', `orders/${key}`], ['history', `orders/${key}`]]) {
          expect(await command('today', a, args)).toMatchObject(await command(release, a, args));
        }
        expect((await ordersAt(a).snapshot(key))?.context.log).toEqual(['typed']);
        for (const build of [release, 'today'] as const) {
          const list = ['ls', 'entities', 'orders', '--where', `customer=${key}`];
          expect(await command(build, a, list)).toMatchObject([{ id: `orders/${key}` }]);
        }
      }
    });

    test('lists the same entities in the same order, whichever build answers', {
      tags: 'full',
    }, async () => {
      const site = sqliteCluster();
      const old = await site.startShop(release, 'a');
      for (const key of ['c', 'a', 'd', 'b']) await ordersAt(old).create(key, key);
      for (const key of ['d', 'c']) await ordersAt(old).ask(key, { type: 'reserve' });
      // Each command converts times to its own clock, so they differ by a few milliseconds.
      const list = async (build: Build, node: StartedMember, ...filter: readonly string[]) => {
        const rows = await command(build, node, ['ls', 'entities', 'orders', ...filter]);
        return rows.map((row) => ({ ...row, since: typeof row.since, due: typeof row.due }));
      };
      const listsOf = async (build: Build, node: StartedMember) => [
        await list(build, node),
        await list(build, node, '--state', 'reserved'),
      ];
      const released = await listsOf(release, old);
      expect(released.map(({ length }) => length)).toEqual([4, 2]);
      expect(await listsOf('today', old)).toEqual(released);
      await old.kill();
      const today = await site.startShop('today', 'a', old);
      for (const build of [release, 'today'] as const) {
        expect(await listsOf(build, today)).toEqual(released);
      }
    });
  });

  describeSqlite('the options of `retry`', () => {
    test('an old owner accepts the options that its release supports, and refuses newer ones with `not_served`', async () => {
      const { b, keys } = await startBoth(sqliteCluster(), release);
      const retry = (key: string, options: object) =>
        b.run(
          ({ shop }, id, given) => shop.orders.retry(id, given).catch(({ reason }) => reason),
          ...([key, options] as const),
        );
      const outcomes = (options: object) => Promise.all(keys.map((key) => retry(key, options)));
      expect(await outcomes({ restart: true })).toEqual([false, false]);
      const released = release === '0.1.0-c' ? 'not_served' : false;
      expect(await outcomes({ resetAttempts: true })).toEqual([released, false]);
    });
  });
}
