/**
 * Nodes and guests of the last release and of today share limits, deferred events, sorts and feeds.
 */
import { describe, expect, test } from 'vitest';
import { LAST_RELEASE } from '../../harness/release.mjs';
import type { ClusterConfig } from '../../src/index.ts';
import { command } from './command.ts';
import { expectAuditOfJobs, jobsAt, jobsProgram, postsTaken } from './jobs.ts';
import type { Build } from './member.ts';
import {
  describePostgresClusters,
  describeStores,
  type MixedCluster,
  sqliteCluster,
} from './mixed-cluster.ts';
import { describeLastRelease } from './release.ts';

async function startBoth(site: MixedCluster, [first, second]: readonly [Build, Build], more = {}) {
  // On a busy machine, a shorter lease could move an entity to the other build.
  const config: Partial<ClusterConfig> = { leaseMs: 600_000, ...more };
  const a = await site.startApp(first, 'a', jobsProgram, { config });
  const b = await site.startApp(second, 'b', jobsProgram, { config });
  return { a, b, keyOn: await site.keysOf('jobs', [a, b]) };
}

/** The highest number of attempts that have run at once. */
function peakOf(site: MixedCluster): number {
  let running = 0;
  return Math.max(...site.effects().map(({ what }) => (running += what === 'start' ? 1 : -1)));
}

describeLastRelease('jobs in one cluster with release', () => {
  const orders: readonly (readonly [Build, Build])[] = [
    [LAST_RELEASE, 'today'],
    ['today', LAST_RELEASE],
  ];

  describeStores((openCluster) => {
    test.each(orders)(
      'while steps on %s hold all permits of a limit, a step on %s waits for one',
      async (first, second) => {
        const site = await openCluster();
        const { a, b, keyOn } = await startBoth(site, [first, second]);
        const [viaA, viaB] = [jobsAt(a), jobsAt(b)];
        for (const node of [a, b]) await node.call(({ consume }) => consume());
        const [held, alsoHeld, queued] = [keyOn(a), keyOn(a), keyOn(b)];

        // Each call goes through the build that does not run the entity.
        for (const [cents, key] of [held, alsoHeld].entries()) {
          await viaB.create(key, cents);
          await viaB.ask(key, 'work');
          await expect.poll(() => viaB.step(key)).toMatchObject({ progress: `begun by ${first}` });
        }
        await b.call(({ open }) => open());
        await viaA.create(queued, 2);
        await viaA.ask(queued, 'work');
        const [viaOther, keys] = [[viaB, viaA] as const, [held, queued] as const];
        for (const index of [0, 1] as const)
          await viaOther[index].note('post', keys[index], 'early');
        await postsTaken(site);
        const answers = Promise.all([
          viaB.note('ask', held, 'asked'),
          viaA.note('ask', queued, 'asked'),
        ]);
        const results = Promise.all([viaB.result(held), viaA.result(queued)]);

        // The fourth mail exceeds the rate. Meanwhile `queued` would start if it could.
        const mails = [keyOn(b), keyOn(a), keyOn(a), keyOn(b)] as const;
        for (const [index, key] of mails.entries()) {
          await viaA.create(key, -1 - index);
          await viaA.ask(key, 'mail');
          if (index < 3) await expect.poll(() => viaA.log(key)).toHaveLength(1);
        }
        expect(await viaA.step(queued)).toMatchObject({ status: 'queued', attempt: 0 });

        await a.call(({ open }) => open());
        expect(await answers).toEqual([3, 3]);
        for (const key of keys) await viaA.ask(key, 'close');
        expect(await results).toEqual(
          [first, second].map((build) => [`whole, ended by ${build}`, 'early', 'asked']),
        );
        expect(peakOf(site)).toBe(2);
        expect(await viaA.step(mails[3])).toMatchObject({ status: 'queued', attempt: 0 });

        const page = await viaA.dearest(2);
        expect(page.keys).toEqual([queued, alsoHeld]);
        // A cursor names its sort, so that a list with another sort refuses it.
        for (const via of [viaA, viaB]) expect((await via.dearest(2)).cursor).toMatch(/^cents~/);
        expect((await viaB.dearest(9, page.cursor)).keys).toEqual([held, ...mails]);
        await expectAuditOfJobs(site, b);
      },
    );

    test('a guest of each build calls the entities of both, and posts while no node runs', async () => {
      const site = await openCluster();
      const { a, b, keyOn } = await startBoth(site, [LAST_RELEASE, 'today']);
      const builds = [LAST_RELEASE, 'today'] as const;
      const guests = await Promise.all(builds.map((build) => site.startGuest(build, jobsProgram)));
      const [resting, calls] = [keyOn(a), guests.map(jobsAt)];
      for (const jobs of calls) {
        await jobs.create(resting);
        for (const key of [keyOn(a), keyOn(b)]) {
          await jobs.create(key, 1);
          await jobs.note('post', key, 'posted');
          await expect.poll(() => jobs.log(key)).toEqual(['posted']);
          expect(await jobs.note('ask', key, 'asked')).toBe(2);
          await jobs.ask(key, 'close');
          expect(await jobs.result(key)).toEqual(['posted', 'asked']);
          expect(await jobs.history(key)).toHaveLength(4);
        }
        expect((await jobs.dearest(9)).keys.at(-1)).toBe(resting);
      }

      for (const node of [a, b]) await node.run(({ cluster }) => cluster.stop());
      for (const [index, jobs] of calls.entries()) await jobs.note('post', resting, `${index}`);
      const next = jobsAt(await site.startApp('today', 'c', jobsProgram));
      await expect.poll(() => next.log(resting)).toEqual(['0', '1']);
    });
  });

  describePostgresClusters((openCluster) => {
    test('nodes of both builds reach each other’s entities with links through PostgreSQL', async () => {
      const { a, b, keyOn } = await startBoth(await openCluster(), [LAST_RELEASE, 'today'], {
        links: 'store',
      });
      for (const [caller, owner] of [[a, b] as const, [b, a] as const]) {
        const key = keyOn(owner);
        await jobsAt(caller).create(key);
        expect(await jobsAt(caller).note('ask', key, 'linked')).toBe(1);
      }
    });
  });

  describe('the commands for dead letters, jobs and environments', () => {
    test.each(orders)(
      'work when the command line of %s is used with a node of %s',
      async (caller, owner) => {
        const site = sqliteCluster();
        const node = await site.startApp(owner, 'a', jobsProgram);
        const jobs = jobsAt(node);
        await jobs.create('j');
        await node.call(({ jobs }) => jobs.get('j').post({ type: 'close' }));
        await jobs.note('post', 'j', 'late');
        await postsTaken(site);
        expect(await command(caller, node, ['ls', 'dead-letters', 'jobs'])).toMatchObject([
          { reason: 'finished' },
        ]);

        await jobs.create('w');
        await jobs.ask('w', 'work');
        await jobs.note('post', 'w', 'early');
        await postsTaken(site);
        await expect.poll(() => jobs.step('w')).toHaveProperty('progress');
        const work = [{ name: 'work', status: 'running', progress: `begun by ${owner}` }];
        expect(await command(caller, node, ['show', 'jobs/w'])).toMatchObject([
          { state: 'working', invocations: [{ work }], deferred: [{ event: 'note' }] },
        ]);

        await node.kill();
        const adopt = ['adopt', 'staging', '--store', String(site.store), '--yes'];
        expect(await command(caller, node, adopt)).toMatchObject([{ environment: 'staging' }]);
        const start = (environment: string) =>
          site.startApp(owner, 'a', jobsProgram, { config: { environment }, replaces: node });
        await expect(start('production')).rejects.toThrow('staging');
        expect(await jobsAt(await start('staging')).history('j')).toHaveLength(2);
      },
    );
  });
});
