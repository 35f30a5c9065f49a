/** `minorVersion` beside nodes of release 1.0.0, which does not have that option. */
import { expect, test } from 'vitest';
import type { App, AppScene } from './app.ts';
import { describeStores, stop } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';

const OLD = '1.0.0';
/** On a busy machine, a shorter lease could move a job to the other build. */
const config = { leaseMs: 600_000 };

/** Today's code appends a step. A job's step `waitsIn` fails until the process calls `open`. */
async function program({ build, cluster, durable, machine, record }: AppScene) {
  type Input = { group: string; waitsIn: string };
  let isOpen = false;
  const run =
    (name: string) =>
    ({ input }: { input: Input }) => {
      if (input.waitsIn === name && !isOpen) throw new Error('503');
      record(name, input.group);
    };
  const retries = { retries: Number.POSITIVE_INFINITY, minDelayMs: 500, maxDelayMs: 500 };
  const steps = machine.sequence<Input>().step('ship', run('ship'), retries);
  const longer = steps.step('mail', run('mail'), retries).done();
  const options: object = build === 'today' ? { machine: longer, minorVersion: 1 } : {};
  const jobs = durable.entities(
    cluster,
    durable.defineKind({ name: 'jobs', machine: steps.done(), ...options }),
  );
  await jobs.started;
  return {
    jobs,
    open: () => {
      isOpen = true;
    },
  };
}

type Node = App<ReturnType<typeof program>>;

const add = (node: Node, group: string, waitsIn = '') =>
  node.call(
    async ({ jobs }, input) => {
      for (let index = 0; index < 12; index += 1)
        await jobs.create(input.group + index, input, { timeoutMs: 30_000 });
    },
    { group, waitsIn },
  );
const count = (node: Node, status: 'done' | 'halted') =>
  node.call(({ jobs }, filter) => jobs.count(filter), { status });

describeRelease(OLD, 'a kind with a `minorVersion`, beside nodes of release', () => {
  describeStores((openCluster) => {
    test('runs all jobs on the new node, and after a rollback only the jobs inside the new step wait for it', async () => {
      const site = await openCluster();
      const old = await site.startApp(OLD, 'a', program, { config });
      await site.startApp(OLD, 'b', program, { config }).then((b) => b.call(({ open }) => open()));
      await old.call(({ open }) => open());
      const next = await site.startApp('today', 'c', program, { config });
      const owners = `select distinct name from chartmesh_shard left join chartmesh_life using (cluster, life)`;
      await expect.poll(() => site.query(owners)).toEqual([{ name: expect.stringMatching(/^c@/) }]);
      await add(old, 'deploy');
      await add(old, 'before', 'ship');
      await add(old, 'inside', 'mail');
      await expect.poll(() => site.effects().length).toBe(36);
      await expect.poll(() => count(old, 'done')).toBe(12);
      expect(await old.call(({ jobs }) => jobs.list())).toHaveLength(36);

      await stop(next);
      await expect.poll(() => count(old, 'done')).toBe(24);
      await expect.poll(() => count(old, 'halted')).toBe(12);

      const again = await site.startApp('today', 'd', program, { config });
      await again.call(({ open }) => open());
      await expect.poll(() => count(old, 'done')).toBe(36);
      const calls = site.effects().map(({ build, key, what }) => `${key} ${what} ${build}`);
      expect(calls).toHaveLength(60);
      expect([...new Set(calls)].sort()).toEqual([
        `before ship ${OLD}`,
        'deploy mail today',
        'deploy ship today',
        'inside mail today',
        'inside ship today',
      ]);
    });
  });
});
