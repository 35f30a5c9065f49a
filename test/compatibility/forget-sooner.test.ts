/** Follows the steps of docs/production/upgrading.md for `forgetSoonerMs`, in both directions. */
import { expect, test } from 'vitest';
import type { App, AppScene } from './app.ts';
import type { Build } from './member.ts';
import { describeStores, stop } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';

const OLD = '1.2.0';
const HOUR_MS = 3_600_000;
/** On a busy host, a shorter lease could expire while its node still runs. */
const config = { leaseMs: 600_000 };

async function program({ cluster, durable, machine }: AppScene, soonerMs?: number) {
  const send = ({ input }: { input: { fails: boolean } }) => {
    if (input.fails) throw new Error('550');
  };
  const kind = durable.defineKind({
    name: 'orders',
    machine: machine
      .sequence<{ fails: boolean }>()
      .step('send', send, { retries: 0, mayFail: 'always' })
      .done(),
    forgetAfterMs: 3_600_000,
    ...(soonerMs && { forgetSoonerMs: { done: soonerMs } }),
  });
  const jobs = durable.entities(cluster, kind);
  await jobs.started;
  return { jobs };
}

function run({ call }: App<ReturnType<typeof program>>, key: string, fails: boolean) {
  return call(
    async ({ jobs }, id, input) => {
      const patient = { timeoutMs: 30_000 };
      return (await (await jobs.create(id, input, patient)).result(patient)).outcome;
    },
    key,
    { fails },
  );
}

describeRelease(OLD, '`forgetSoonerMs`, in a cluster with release', () => {
  describeStores((openCluster) => {
    test('a rolling upgrade and its rollback lose no failed job, and old nodes keep the successful ones', {
      timeout: 180_000,
    }, async () => {
      const site = await openCluster();
      let started = 0;
      const start = (build: Build, input = 0) =>
        site.startApp(build, `n${++started}`, program, { config, input });
      const nodes = [await start(OLD), await start(OLD)];
      const used = new Set<string>();
      /** What the store must hold, as `key state retention`. */
      const kept: string[] = [];
      const stored = async () =>
        (await site.list('orders'))
          .map(({ key, state, due, since }) => `${key} ${state} ${Number(due) - Number(since)}`)
          .sort();
      const expectKept = () => expect.poll(stored).toEqual(kept.toSorted());
      /** Runs a failing and a successful job on each node, and notes those that must stay. */
      const work = async (...keepsSuccess: boolean[]) => {
        const keyOn = await site.keysOf('orders', nodes);
        for (const [index, node] of nodes.entries()) {
          for (const outcome of ['failed', 'done']) {
            let key = keyOn(node);
            while (used.has(key)) key = keyOn(node);
            used.add(key);
            expect(await run(nodes[1 - index] ?? node, key, outcome === 'failed')).toBe(outcome);
            if (outcome === 'failed' || keepsSuccess[index])
              kept.push(`${key} ${outcome} ${HOUR_MS}`);
          }
        }
      };
      const replaceOldest = async (build: Build, soonerMs?: number) => {
        nodes.push(await start(build, soonerMs));
        for (const oldest of nodes.splice(0, 1)) await stop(oldest);
      };

      await work(true, true);
      await replaceOldest('today', 1);
      await work(true, false);
      await expectKept();
      await replaceOldest('today', 1);
      await work(false, false);
      await expectKept();
      await replaceOldest(OLD);
      await work(false, true);
      await expectKept();
      await replaceOldest(OLD);
      await work(true, true);
      await expectKept();
    });

    test('a node of that release refuses the option, and gives a job whose shorter deadline has passed the longer one', async () => {
      const site = await openCluster();
      const today = await site.startApp('today', 'a', program, { config, input: 5_000 });
      await run(today, 'sent', false);
      await today.kill();
      const retentions = async () =>
        (await site.list('orders')).map(({ due, since }) => Number(due) - Number(since));
      expect(await retentions()).toEqual([5_000]);
      await site.startApp(OLD, 'a', program, { config, replaces: today });
      await expect.poll(retentions).toEqual([HOUR_MS]);
      await expect(site.startApp(OLD, 'b', program, { config, input: 5_000 })).rejects.toThrow(
        /unknown option.*forgetSoonerMs/,
      );
    });
  });
});
