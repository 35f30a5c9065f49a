/**
 * A step whose `limit` is a function, in a cluster with nodes and commands of 0.3.0, which supports
 * only fixed limits.
 */
import { expect, test } from 'vitest';
import { describeSqlite } from '../support/sqlite.ts';
import type { AppScene } from './app.ts';
import { command } from './command.ts';
import { sqliteCluster, stop } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';

const OLD = '0.3.0';
/** On a busy machine, a shorter lease or grace could give a permit to two nodes. */
const config = { leaseMs: 600_000 };

function program({ build, cluster, durable, machine, xstate, record }: AppScene) {
  const serial = machine.limit('api', { perGroup: 1, graceMs: 600_000 });
  const call = machine.step<void, string>(
    async ({ input }) => {
      record('start', input);
      await new Promise((resolve) => setTimeout(resolve, 20));
      record('end', input);
    },
    { limit: build === 'today' ? () => serial : serial, group: () => 'ann' },
  );
  const logic = xstate
    .setup({ types: { input: '', context: { key: '' } }, actors: { call } })
    .createMachine({
      context: ({ input }) => ({ key: input }),
      invoke: { src: 'call', input: ({ context }) => context.key },
    });
  const jobs = durable.entities(cluster, durable.defineKind({ name: 'jobs', machine: logic }));
  return { jobs, limits: durable.limits(cluster) };
}

describeRelease(OLD, 'a step whose `limit` is a function, in a cluster with release', () => {
  describeSqlite('in SQLite', () => {
    test('old and new nodes share the limit, and it stays paused and keeps its queue after a rollback', async () => {
      const site = sqliteCluster();
      const [old, today] = await Promise.all([
        site.startApp(OLD, 'old', program, { config }),
        site.startApp('today', 'today', program, { config }),
      ]);
      const keyOn = await site.keysOf('jobs', [old, today]);
      const create = (keys: readonly string[]) =>
        today.call(
          async ({ jobs }, all) => void (await Promise.all(all.map((k) => jobs.create(k, k)))),
          keys,
        );
      const calls = () => site.effects().map(({ what }) => what);
      const oneByOne = (count: number) => Array(count).fill(['start', 'end']).flat();

      await create([old, today, old, today, old, today].map(keyOn));
      await expect.poll(calls).toEqual(oneByOne(6));
      expect(await site.query('select name from chartmesh_limit order by name')).toEqual([
        { name: 'api' },
        { name: 'chosen by jobs' },
      ]);

      await today.call(({ limits }) => limits.pause('api'));
      await create([today, today].map(keyOn));
      for (const node of [old, today]) {
        const listed = () => node.call(({ limits }) => limits.list());
        await expect
          .poll(listed)
          .toMatchObject([{ name: 'api', queued: 2, paused: { until: null } }]);
      }

      await stop(today);
      expect(await command(OLD, old, ['ls', 'limits'])).toMatchObject([{ name: 'api' }]);
      expect(calls()).toEqual(oneByOne(6));
      await old.call(({ limits }) => limits.resume('api'));
      await expect.poll(calls).toEqual(oneByOne(8));
      const started = site.effects().filter(({ what }) => what === 'start');
      expect(started.slice(6).map(({ build }) => build)).toEqual([OLD, OLD]);
      expect(new Set(started.map(({ key }) => key)).size).toBe(8);
    });
  });
});
