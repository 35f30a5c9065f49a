/** A store that contains records of format 3, limits, progress reports and sort fields. */
import { expect, test } from 'vitest';
import { expectAuditOfJobs, type JobsApp, jobsAt, jobsProgram, postsTaken } from './jobs.ts';
import type { Build } from './member.ts';
import { describeStores, type MixedCluster } from './mixed-cluster.ts';
import { describeDeploys } from './release.ts';

/** A killed node keeps its permits for `input` milliseconds. */
const OPTIONS = { input: 3_000, config: { environment: 'production', leaseMs: 600_000 } };

/** Leaves two running steps and a queued one, each with deferred events, and a feed's backlog. */
async function leaveWork(site: MixedCluster, app: JobsApp, build: Build) {
  const jobs = jobsAt(app);
  const keys = ['first', 'second', 'queued'];
  for (const [index, key] of keys.entries()) {
    await jobs.create(key, index);
    await jobs.ask(key, 'work');
    const step = index < 2 ? { progress: `begun by ${build}` } : { status: 'queued', attempt: 0 };
    await expect.poll(() => jobs.step(key)).toMatchObject(step);
    for (const text of ['a', 'b']) await jobs.note('post', key, text);
  }
  await postsTaken(site);
  // The envelope is an array of MessagePack, whose first item is the format.
  const rows = await site.query(`select body from chartmesh_entity where state = 'working'`);
  expect(rows.map(({ body }) => new Uint8Array(body as ArrayBuffer)[1])).toEqual([3, 3, 3]);
  return {
    keys,
    stepKeys: await Promise.all(keys.map(async (key) => (await jobs.step(key))?.key)),
    histories: await Promise.all(keys.map(jobs.history)),
    page: await jobs.dearest(1),
  };
}

describeDeploys('running and queued jobs', '0.2.0', (from, to) => {
  describeStores((openCluster) => {
    test('keep their keys, progress, deferred events, histories, order and rate limit', async () => {
      const site = await openCluster();
      const leaver = await site.startApp(from, 'a', jobsProgram, OPTIONS);
      // Three mails use up the rate, so a further one has to wait.
      for (const key of ['m-1', 'm-2', 'm-3']) {
        await jobsAt(leaver).create(key, -1);
        await jobsAt(leaver).ask(key, 'mail');
        await expect.poll(() => jobsAt(leaver).log(key)).toEqual([`mailed by ${from}`]);
      }
      const { keys, stepKeys, histories, page } = await leaveWork(site, leaver, from);
      await leaver.kill();

      const app = await site.startApp(to, 'a', jobsProgram, { ...OPTIONS, replaces: leaver });
      const jobs = jobsAt(app);
      expect(await app.call(({ check }) => check())).toMatchObject({
        ok: true,
        total: 6,
        outdated: 0,
      });
      expect(await Promise.all(keys.map(jobs.step))).toMatchObject(
        stepKeys.map((key) => ({ key })),
      );
      expect(await Promise.all(keys.map(jobs.history))).toEqual(histories);
      expect((await jobs.dearest(2, page.cursor)).keys).toEqual(['second', 'first']);
      // The idempotency key of a deferred event is stored, too.
      for (const key of keys) await jobs.note('post', key, 'a');

      await app.call(({ open }) => open());
      const resumed = `begun by ${from}, ended by ${to}`;
      await expect
        .poll(() => Promise.all(keys.map(jobs.log)))
        .toEqual([resumed, resumed, `whole, ended by ${to}`].map((line) => [line, 'a', 'b']));
      await postsTaken(site);
      expect(await Promise.all(keys.map((key) => jobs.note('ask', key, 'c')))).toEqual([4, 4, 4]);

      await jobs.create('m-4', -1);
      await jobs.ask('m-4', 'mail');
      await app.call(({ consume }) => consume());
      await expectAuditOfJobs(site, app);
      expect(await jobs.step('m-4')).toMatchObject({ status: 'queued', attempt: 0 });
      await expect(site.startApp(to, 'staging', jobsProgram)).rejects.toThrow('production');
    });
  });
});
