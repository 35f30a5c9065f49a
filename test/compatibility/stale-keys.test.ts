/** Debounced keys are repaired beside nodes of 1.1.0, and keep working after a rollback to it. */
import { expect, test } from 'vitest';
import type { AppScene } from './app.ts';
import { describeStores, stop } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';

/** `serves` names the kinds that the node serves. The first job with each text fails. */
async function program({ cluster, durable, machine, record }: AppScene, serves: string[] = []) {
  const seen = new Set<string>();
  const index = ({ input: { page, text } }: { input: { page: string; text: string } }) => {
    if (!seen.has(text) && seen.add(text)) throw new Error('status 503');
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
  return { soon: durable.entities<typeof kind>(cluster, { name: 'index.debounced' }) };
}

describeRelease('1.1.0', 'stale debounced keys in one cluster with release', () => {
  describeStores((openCluster) => {
    test('keys are repaired after an upgrade, and run no old input after a rollback', async () => {
      const site = await openCluster();
      const config = { leaseMs: 600_000 };
      const start = (build: '1.1.0' | 'today', name: string, ...input: string[]) =>
        site.startApp(build, name, program, { config, input });
      const old = await start('1.1.0', 'jobs', 'jobs');
      const caller = await start('today', 'caller');
      const reach = (state: string) =>
        expect
          .poll(() => old.call(async ({ soon }) => (await soon.get('home').snapshot())?.value))
          .toBe(state);
      const fail = async (text: string) => {
        await old.call(({ soon }, input) => soon.get('home').ask({ type: 'run', input }), {
          page: 'home',
          text,
        });
        await reach('stale');
      };
      const retry = (from = caller, key = 'home') =>
        from.call(
          ({ soon }, id) => soon.retry(id, { failed: true }).catch((error) => error.reason),
          key,
        );

      const before = await start('1.1.0', 'before', 'keys');
      await fail('a');
      expect([await retry(), await retry(caller, 'missing')]).toEqual(['not_served', false]);
      await stop(before);

      const upgraded = await start('today', 'upgraded', 'keys');
      await reach('stale');
      expect([await retry(old), await retry()]).toEqual([false, true]);
      await reach('idle');
      await fail('b');
      await stop(upgraded);

      const rolledBack = await start('1.1.0', 'back', 'keys');
      await fail('c');
      await stop(rolledBack);

      await start('today', 'again', 'keys');
      expect(await retry()).toBe(true);
      await reach('idle');
      expect(site.effects().map(({ what }) => what)).toEqual(['a', 'c']);
    });
  });
});
