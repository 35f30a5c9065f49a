/**
 * History entries contain the ids of the statechart edges that were taken. 0.3.0 ignores these ids
 * and does not write them.
 */
import { expect, test } from 'vitest';
import { describeSqlite } from '../support/sqlite.ts';
import type { Build } from './member.ts';
import { sqliteCluster } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';
import { haltPayment, paymentAt, workflowsProgram } from './workflows.ts';

const OLD = '0.3.0';

describeRelease(OLD, 'history entries with `edgeIds`, and release', () => {
  describeSqlite('in a rollback and another upgrade', () => {
    test('each build reads the history that the other has written, and appends to it', async () => {
      const site = sqliteCluster();
      let app = await site.startApp('today', 'a', workflowsProgram, { config: {} });
      const deploy = async (build: Build) => {
        await app.kill();
        app = await site.startApp(build, 'a', workflowsProgram, { config: {}, replaces: app });
      };
      const history = () => app.call(({ payments }) => payments.get('p').history({ notes: true }));
      await haltPayment(app, 'p');
      await app.call(({ accept }) => accept());
      await app.call(({ payments }) => payments.retry('p', { by: 'ada' }));
      await expect.poll(() => paymentAt(app, 'p')).toMatchObject({ value: 'paid' });
      const written = await history();
      expect(written.map(({ notes }) => notes?.length)).toEqual([undefined, undefined, 2]);

      await deploy(OLD);
      expect(await history()).toEqual(written);
      await app.call(({ payments }) => payments.get('p').ask({ type: 'close' }));
      const continued = await history();

      await deploy('today');
      expect(await history()).toEqual(continued);
      const edgeCounts = await app.call(async ({ payments }) => {
        const entries = await payments.get('p').history({ notes: true });
        return entries.map(({ to, edgeIds }) => `${to} ${edgeIds?.length ?? 'unrecorded'}`);
      });
      expect(edgeCounts).toEqual(['open 0', 'charging 1', 'paid 1', 'closed unrecorded']);
    }, 300_000);
  });
});
