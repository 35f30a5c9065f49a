/**
 * A release and today's build replace each other on a store that contains records of format 3,
 * limits, progress reports and sort fields.
 */
import { expect, test } from 'vitest';
import type { Release } from '../../harness/release.mjs';
import { expectAuditOfJobs, type JobsApp, jobsAt, jobsProgram, postsTaken } from './jobs.ts';
import type { Build } from './member.ts';
import { describeStores, type MixedCluster } from './mixed-cluster.ts';
import { describeReleases } from './release.ts';

/** A killed node keeps its permits for `input` milliseconds. */
const OPTIONS = { input: 3_000, config: { environment: 'production', leaseMs: 600_000 } };

/** Leaves two running steps and a queued one, each with deferred events, and a feed's backlog. */
async function leaveWork(site: MixedCluster, app: JobsApp, build: Build, round: number) {
  const jobs = jobsAt(app);
  const keys = ['first', 'second', 'queued'].map((role) => `${round}-${role}`);
  for (const [index, key] of keys.entries()) {
    await jobs.create(key, 10 * round + index);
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

describeReleases('the jobs of release', testJobs, { since: '0.2.0' });

function testJobs(release: Release): void {
  describeStores((openCluster) => {
    test('survive an upgrade, a rollback and another upgrade', async () => {
      const site = await openCluster();
      let build: Build = release;
      let app = await site.startApp(build, 'a', jobsProgram, OPTIONS);
      const deploy = async (next: Build) => {
        await app.kill();
        app = await site.startApp(next, 'a', jobsProgram, { ...OPTIONS, replaces: app });
        build = next;
        return jobsAt(app);
      };

      for (const [round, next] of (['today', release, 'today'] as const).entries()) {
        const leaver = build;
        // The three rounds use up the rate, so a further mail has to wait.
        await jobsAt(app).create(`${round}-mail`, -1);
        await jobsAt(app).ask(`${round}-mail`, 'mail');
        await expect.poll(() => jobsAt(app).log(`${round}-mail`)).toEqual([`mailed by ${leaver}`]);
        const { keys, stepKeys, histories, page } = await leaveWork(site, app, leaver, round);

        const jobs = await deploy(next);
        const report = await app.call(({ check }) => check());
        expect(report).toMatchObject({ ok: true, total: 4 * (round + 1), outdated: 0 });
        expect(await Promise.all(keys.map(jobs.step))).toMatchObject(
          stepKeys.map((key) => ({ key })),
        );
        expect(await Promise.all(keys.map(jobs.history))).toEqual(histories);
        // Since 0.4.0, a cursor includes the name of its sort. After a rollback to an earlier
        // release, the cursor is rejected and the listing has to start again.
        const beginsAgain = ['0.2.0', '0.3.0'].includes(next);
        if (beginsAgain) await expect(jobs.dearest(2, page.cursor)).rejects.toThrow('cursor');
        const { cursor } = beginsAgain ? await jobs.dearest(1) : page;
        expect((await jobs.dearest(2, cursor)).keys).toEqual([keys[1], keys[0]]);
        // The idempotency key of a deferred event is stored, too.
        for (const key of keys) await jobs.note('post', key, 'a');

        await app.call(({ open }) => open());
        const resumed = `begun by ${leaver}, ended by ${next}`;
        await expect
          .poll(() => Promise.all(keys.map(jobs.log)))
          .toEqual([resumed, resumed, `whole, ended by ${next}`].map((line) => [line, 'a', 'b']));
        await postsTaken(site);
        expect(await Promise.all(keys.map((key) => jobs.note('ask', key, 'c')))).toEqual([4, 4, 4]);
        await app.call(({ shut }) => shut());
      }

      const jobs = jobsAt(app);
      await jobs.create('mail', -1);
      await jobs.ask('mail', 'mail');
      await app.call(({ consume }) => consume());
      await expectAuditOfJobs(site, app);
      expect(await jobs.step('mail')).toMatchObject({ status: 'queued', attempt: 0 });
      const stranger = site.startApp('today', 'staging', jobsProgram);
      await expect(stranger).rejects.toThrow('production');
    }, 300_000);
  });
}
