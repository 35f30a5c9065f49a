/** A store that contains child entities, permits and deferred events. */
import { expect, test } from 'vitest';
import { jobsAt, jobsProgram, postsTaken } from './jobs.ts';
import { describeStores } from './mixed-cluster.ts';
import { describeDeploys } from './release.ts';
import { bodyOf, workflowsProgram } from './workflows.ts';

/** A killed node keeps its permits for `input` milliseconds. */
const OPTIONS = { input: 3_000, config: { leaseMs: 600_000 } };
/** A record has room for 100 deferred events. */
const NOTES = Array.from({ length: 120 }, (_, index) => `note ${index}`);

describeDeploys('records of format 4', '0.3.0', (first, second) => {
  describeStores((openCluster) => {
    test('an exhausted rate limit and deferred events in the inbox still apply', async () => {
      const site = await openCluster();
      const leaver = await site.startApp(first, 'a', jobsProgram, OPTIONS);
      let jobs = jobsAt(leaver);
      const mail = async (key: string) => {
        await jobs.create(key);
        await jobs.ask(key, 'mail');
      };
      for (const key of ['m-1', 'm-2', 'm-3']) {
        await mail(key);
        await expect.poll(() => jobs.log(key)).toEqual([`mailed by ${first}`]);
      }
      await jobs.create('busy');
      await jobs.ask('busy', 'work');
      await expect.poll(() => jobs.step('busy')).toHaveProperty('progress');
      for (const text of NOTES) await jobs.note('post', 'busy', text);
      await postsTaken(site);
      const queued = () => site.query(`select key from chartmesh_inbox where kind = 'jobs//note'`);
      expect(await queued()).toHaveLength(20);

      await leaver.kill();
      const next = await site.startApp(second, 'a', jobsProgram, {
        ...OPTIONS,
        replaces: leaver,
      });
      jobs = jobsAt(next);
      await mail('m-4');
      // The idempotency key of an event in the inbox is stored, too.
      await jobs.note('post', 'busy', 'note 119');
      await next.call(({ open }) => open());
      await expect
        .poll(() => jobs.log('busy'))
        .toEqual([`begun by ${first}, ended by ${second}`, ...NOTES]);
      await postsTaken(site);
      expect(await jobs.note('ask', 'busy', 'last')).toBe(122);
      expect(await queued()).toEqual([]);
      expect(await jobs.step('m-4')).toMatchObject({ status: 'queued', attempt: 0 });
    });

    test('a parent that waits for its child entity finishes', async () => {
      const site = await openCluster();
      const leaver = await site.startApp(first, 'a', workflowsProgram);
      await leaver.call(async ({ orders }) => void (await orders.create('o', { key: 's' })));
      const formats = async () =>
        [await bodyOf(site, 'orders', 'o'), await bodyOf(site, 'shipments', 's')].map((b) => b[1]);
      await expect.poll(formats).toEqual([4, 4]);

      await leaver.kill();
      const next = await site.startApp(second, 'a', workflowsProgram, { replaces: leaver });
      await next.call(({ shipments }) => shipments.get('s').post({ type: 'deliver' }));
      await expect
        .poll(() => next.call(({ orders }) => orders.get('o').snapshot()))
        .toMatchObject({ output: `ended on ${second}` });
    });
  });
});
