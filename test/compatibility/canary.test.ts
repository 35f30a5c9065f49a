/** Which node runs the entities of a kind while the release and today's build both serve it. */
import { expect, test } from 'vitest';
import { Load } from './load.ts';
import { ask, describeStores, snapshot, stop } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';

const OLD = '0.1.0-b';

/** Nodes poll the store every second, so a node that wants shards has some after this time. */
const SHARING_MS = 4_000;

describeRelease(OLD, 'new nodes beside those of release', () => {
  describeStores((openCluster) => {
    test('a single new node (a canary) runs no entity while an old node still serves the kind, and can be rolled back', async () => {
      const site = await openCluster();
      const load = new Load();
      const [first, second] = [await site.start(OLD), await site.start(OLD)];
      await ask(first, 'orders', 'resting', { type: 'reserve' });
      await load.start(first, 'ab');
      await load.round();

      const canary = await site.start('today');
      await load.start(canary, 'cd');
      await load.round(SHARING_MS);
      // The shards of this node are free for a moment.
      await stop(second);
      await load.round(SHARING_MS);
      expect(await snapshot(canary, 'orders', 'resting')).toMatchObject({ value: 'reserved' });
      await load.stop(canary);
      await stop(canary);

      // An old node can still start, take all shards, and read every record.
      const third = await site.start(OLD);
      await load.start(third, 'cd');
      await load.stop(first);
      await stop(first);
      await load.round();
      expect(await load.judge(third)).toEqual(new Set([OLD]));
      expect(await ask(third, 'orders', 'resting', { type: 'add', text: 'a' })).toBe(1);
    });

    test('an old node that starts after the upgrade is complete runs no entity, but its asks are answered', async () => {
      const site = await openCluster();
      const load = new Load();
      const last = await site.start(OLD);
      await load.start(last, 'ab');
      await load.round();
      const today = await site.start('today');
      await load.stop(last);
      await stop(last);
      await load.start(today, 'a');
      await load.round();

      const late = await site.start(OLD);
      await load.start(late, 'bc');
      await load.round(SHARING_MS);
      const asked = await load.stopAll();
      expect(new Set(asked.map(({ answer }) => answer.by))).toEqual(new Set(['today']));
      expect(await load.judge(late)).toEqual(new Set([`${OLD} today`, 'today']));
    });

    test('messages from entities on old nodes reach entities of a kind that was upgraded first', async () => {
      const site = await openCluster();
      const load = new Load();
      const tellers = await site.start(OLD, ['tellers']);
      const ledgers = await site.start(OLD, ['ledgers']);
      await load.start(tellers, 'abcd');
      await load.round();
      await site.start('today', ['ledgers']);
      await stop(ledgers);
      await load.round();
      expect(await load.judge(tellers)).toEqual(new Set([OLD, `${OLD} today`]));
    });

    test('messages from entities that were upgraded first arrive in order once the receiving kind is upgraded too', async () => {
      const site = await openCluster();
      const ledgers = await site.start(OLD, ['ledgers']);
      const tellers = await site.start('today', ['tellers']);
      for (const n of [1, 2, 3]) await ask(tellers, 'tellers', 't', { type: 'note', n, to: 'l' });
      await site.start('today', ['ledgers']);
      await stop(ledgers);
      await ask(tellers, 'tellers', 't', { type: 'question', n: 4, to: 'l' });
      expect(await snapshot(tellers, 'ledgers', 'l')).toMatchObject({
        context: { got: { t: [1, 2, 3, 4] } },
      });
    });
  });
});
