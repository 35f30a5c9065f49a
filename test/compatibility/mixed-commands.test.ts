import { describe, expect, test } from 'vitest';
import { LAST_RELEASE } from '../../harness/release.mjs';
import { command } from './command.ts';
import type { Build, StartedMember } from './member.ts';
import { startBoth } from './mixed.fixtures.ts';
import { sqliteCluster } from './mixed-cluster.ts';
import { ordersAt } from './orders.ts';
import { describeLastRelease } from './release.ts';

describeLastRelease('entities in one cluster with release', () => {
  describe('the command of each build', () => {
    test('prints the fields that the release prints, whichever build runs the entity', async () => {
      const { a, keys } = await startBoth(sqliteCluster());
      for (const key of keys) {
        const ask = ['ask', `orders/${key}`, '{"type":"note","text":"typed"}', '--once', 'typed'];
        for (const args of [ask, ['snapshot', `orders/${key}`], ['history', `orders/${key}`]]) {
          expect(await command('today', a, args)).toMatchObject(
            await command(LAST_RELEASE, a, args),
          );
        }
        expect((await ordersAt(a).snapshot(key))?.context.log).toEqual(['typed']);
        for (const build of [LAST_RELEASE, 'today'] as const) {
          const list = ['ls', 'entities', 'orders', '--where', `customer=${key}`];
          expect(await command(build, a, list)).toMatchObject([{ id: `orders/${key}` }]);
        }
      }
    });

    test('lists the same entities in the same order, whichever build answers', async () => {
      const site = sqliteCluster();
      const old = await site.startShop(LAST_RELEASE, 'a');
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
      const released = await listsOf(LAST_RELEASE, old);
      expect(released.map(({ length }) => length)).toEqual([4, 2]);
      expect(await listsOf('today', old)).toEqual(released);
      await old.kill();
      const today = await site.startShop('today', 'a', old);
      for (const build of [LAST_RELEASE, 'today'] as const) {
        expect(await listsOf(build, today)).toEqual(released);
      }
    });
  });
});
