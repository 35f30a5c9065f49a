/** A deploy adds `perNode` to a limit while a node of 0.5.0 still runs, and is then rolled back. */
import { expect, test } from 'vitest';
import type { AppScene } from './app.ts';
import { command } from './command.ts';
import { describePostgresClusters, stop } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';

const OLD = '0.5.0';
/** On a busy machine, a shorter lease or grace could give a permit to two nodes. */
const config = { leaseMs: 600_000 };

/** The steps on a node keep running until the test calls that node's `release`. */
function program({ build, cluster, durable, machine, record }: AppScene) {
  const perNode = build === 'today' && { perNode: 1 };
  const limit = machine.limit('cpu', { concurrency: 3, graceMs: 600_000, ...perNode });
  let release = () => {};
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  const work = ({ input }: { input: { key: string } }) => {
    record('start', input.key);
    return released;
  };
  const logic = machine
    .sequence<{ key: string }>()
    .step('work', work, { limit, timeoutMs: 600_000 })
    .done();
  const jobs = durable.entities(cluster, durable.defineKind({ name: 'jobs', machine: logic }));
  return { jobs, release, limits: durable.limits(cluster) };
}

describeRelease(OLD, 'a limit with `perNode`, in a cluster with release', () => {
  describePostgresClusters((openCluster) => {
    test('jobs move to a new node with free capacity, both builds share the `concurrency`, and queued jobs survive a rollback', async () => {
      const site = await openCluster();
      const [old, full, free] = await Promise.all([
        site.startApp(OLD, 'old', program, { config }),
        site.startApp('today', 'full', program, { config }),
        site.startApp('today', 'free', program, { config }),
      ]);
      const keyOn = await site.keysOf('jobs', [old, full, free]);
      const create = (keys: readonly string[]) =>
        old.call(async ({ jobs }, all) => {
          await Promise.all(all.map((key) => jobs.create(key, { key })));
        }, keys);
      const builds = () => site.effects().map(({ build }) => build);
      const listed = () => old.call(({ limits }) => limits.list());

      await create([full, full, full, full].map(keyOn));
      await expect.poll(builds).toEqual(['today', 'today']);
      // One of these may be in a shard that the old node has since given away.
      await create([old, old, old].map(keyOn));
      await expect.poll(listed).toMatchObject([{ running: 3, queued: 4 }]);
      await expect.poll(builds).toEqual(['today', 'today', OLD]);
      expect(await command(OLD, full, ['ls', 'limits'])).toMatchObject([{ name: 'cpu' }]);

      await old.call(({ limits }) => limits.pause('cpu'));
      for (const node of [old, full, free]) await node.call(({ release }) => release());
      const done = () => old.call(({ jobs }) => jobs.count({ status: 'done' }));
      await expect.poll(done).toBe(3);
      for (const node of [full, free]) await stop(node);
      await old.call(({ limits }) => limits.resume('cpu'));
      await expect.poll(done).toBe(7);
      expect(builds()).toEqual(['today', 'today', OLD, OLD, OLD, OLD, OLD]);
    });
  });
});
