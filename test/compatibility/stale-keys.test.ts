/** Debounced keys whose last job has failed are repaired after a deploy, and during one. */
import { expect, test } from 'vitest';
import { LAST_RELEASE } from '../../harness/release.mjs';
import type { App, AppScene } from './app.ts';
import { describeStores, stop } from './mixed-cluster.ts';
import { describeDeploys, describeLastRelease } from './release.ts';

/** `serves` names the kinds that the node serves. With `fails`, the first job with each text fails. */
async function program({ cluster, durable, machine, record }: AppScene, serves: string[] = []) {
  const seen = new Set<string>();
  const index = ({ input: { page, text } }: { input: { page: string; text: string } }) => {
    if (serves.includes('fails') && !seen.has(text) && seen.add(text))
      throw new Error('status 503');
    record(text, page);
  };
  const job = durable.defineKind({
    name: 'index',
    machine: machine
      .sequence<{ page: string; text: string }>()
      .step('index', index, { retries: 0, mayFail: 'always' })
      .done(),
  });
  const kind = durable.debounced(job);
  if (serves.includes('jobs')) await durable.entities(cluster, job).started;
  if (serves.includes('keys')) await durable.entities(cluster, kind).started;
  return {
    soon: durable.entities<typeof kind>(cluster, { name: 'index.debounced' }),
    jobs: durable.entities<typeof job>(cluster, { name: 'index' }),
  };
}

type Node = App<ReturnType<typeof program>>;

const config = { leaseMs: 600_000 };

const reach = (node: Node, state: string) =>
  expect
    .poll(() => node.call(async ({ soon }) => (await soon.get('home').snapshot())?.value))
    .toBe(state);

async function fail(node: Node): Promise<void> {
  await node.call(({ soon }) =>
    soon.get('home').ask({ type: 'run', input: { page: 'home', text: 'a' } }),
  );
  await reach(node, 'stale');
}

const retry = (node: Node) => node.call(({ soon }) => soon.retry('home', { failed: true }));

describeDeploys('a stale debounced key', '1.1.0', (from, to) => {
  describeStores((openCluster) => {
    test('runs its input after `retry`', async () => {
      const site = await openCluster();
      const first = await site.startApp(from, 'a', program, {
        config,
        input: ['jobs', 'keys', 'fails'],
      });
      await fail(first);
      await stop(first);

      const next = await site.startApp(to, 'b', program, { config, input: ['jobs', 'keys'] });
      await reach(next, 'stale');
      expect(await retry(next)).toBe(true);
      await reach(next, 'idle');
      expect(site.effects()).toEqual([{ build: to, what: 'a', key: 'home' }]);
    });
  });
});

describeLastRelease('stale debounced keys in one cluster with release', () => {
  describeStores((openCluster) => {
    test.each([
      [LAST_RELEASE, 'today'],
      ['today', LAST_RELEASE],
    ] as const)(
      'a key on %s is repaired by a `retry` from %s, which runs its jobs',
      async (keys, jobs) => {
        const site = await openCluster();
        const caller = await site.startApp(jobs, 'jobs', program, {
          config,
          input: ['jobs', 'fails'],
        });
        await site.startApp(keys, 'keys', program, { config, input: ['keys'] });
        await fail(caller);
        expect(await retry(caller)).toBe(true);
        await reach(caller, 'idle');
        expect(site.effects()).toEqual([{ build: jobs, what: 'a', key: 'home' }]);
      },
    );

    test('the failed job of a key is retried on the old node when today’s node asks for it', async () => {
      const site = await openCluster();
      await site.startApp(LAST_RELEASE, 'jobs', program, { config, input: ['jobs', 'fails'] });
      const caller = await site.startApp('today', 'keys', program, { config, input: ['keys'] });
      await fail(caller);
      const retried = caller.call(async ({ jobs }) =>
        Promise.all((await jobs.list()).map(({ key }) => jobs.retry(key, { failed: true }))),
      );
      expect(await retried).toEqual([true]);
      await reach(caller, 'idle');
      expect(site.effects()).toEqual([{ build: LAST_RELEASE, what: 'a', key: 'home' }]);
    });
  });
});
