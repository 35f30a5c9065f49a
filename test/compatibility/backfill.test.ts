/**
 * A backfill waits while a node of 0.2.0 serves the kind. After a rollback, 0.2.0 can consume the
 * feed entries that the backfill has written.
 */
import { expect, test } from 'vitest';
import type { AppScene } from './app.ts';
import { describeStores } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';

const OLD = '0.2.0';

function program({ cluster, durable, xstate }: AppScene, feeds: readonly string[] = ['report']) {
  const add = xstate.assign({ n: ({ context }: { context: { n: number } }) => context.n + 1 });
  const machine = xstate.createMachine({
    context: { n: 0 },
    on: { add: { actions: add as never } },
  });
  const carts = durable.entities(cluster, durable.defineKind({ name: 'carts', machine, feeds }));
  const seen: string[] = [];
  const consume = () =>
    void carts.feed('report', ({ seq, event, context }) => {
      seen.push(`${seq} ${event.type} ${context.n}`);
    });
  return { carts, seen, consume };
}

describeRelease(OLD, 'the backfill of a feed, in a cluster with release', () => {
  describeStores((openCluster) => {
    test('`backfill` fails while an old node serves the kind, and after a rollback an old node consumes the backfilled entries', async () => {
      const site = await openCluster();
      const old = await site.startApp(OLD, 'old', program, { input: [] });
      await old.call(
        async ({ carts }) => void (await (await carts.create('a')).ask({ type: 'add' })),
      );
      const today = await site.startApp('today', 'today', program);
      await site.keysOf('carts', [old, today]);
      await expect(
        today.call(({ carts }) => carts.backfill('report', { timeoutMs: 3_000 })),
      ).rejects.toMatchObject({
        reason: 'deploying',
        message: expect.stringContaining(old.id),
      });

      await old.call(({ carts }) => carts.stop());
      expect(await today.call(({ carts }) => carts.backfill('report'))).toMatchObject({
        entries: 1,
      });

      await today.call(({ carts }) => carts.stop());
      const back = await site.startApp(OLD, 'back', program);
      await back.call(async ({ carts, consume }) => {
        await carts.get('a').ask({ type: 'add' }, { timeoutMs: 60_000 });
        consume();
      });
      await expect
        .poll(() => back.call(({ seen }) => seen))
        .toEqual(['0 chartmesh.snapshot 1', '1 add 2']);
    });
  });
});
