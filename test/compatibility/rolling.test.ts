/** A rolling upgrade from the release to today's build, while the entities are in use. */
import { expect, test } from 'vitest';
import { Load } from './load.ts';
import { describeStores, stop } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';

const OLD = '0.1.0-b';

describeRelease(OLD, 'a rolling upgrade from release', () => {
  describeStores((openCluster) => {
    test('while five nodes are replaced one by one, every ask is answered and every message runs once and in order', async () => {
      const site = await openCluster();
      const load = new Load();
      const places = [];
      for (const lanes of ['ab', 'cd', 'ef', 'gh', 'ij'])
        places.push({ lanes, member: await site.start(OLD) });
      for (const { member, lanes } of places) await load.start(member, lanes);
      await load.round();

      for (const place of places) {
        await load.stop(place.member);
        await stop(place.member);
        place.member = await site.start('today');
        await load.start(place.member, place.lanes);
        await load.round();
      }
      const reader = await site.start('today', []);
      expect(await load.judge(reader)).toEqual(new Set([`${OLD} today`]));
    }, 300_000);
  });
});
