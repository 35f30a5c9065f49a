/**
 * Failed and halted jobs in a cluster with release 0.6.0, which does not store the idempotency key
 * of a failed step.
 */
import { expect, test } from 'vitest';
import { describeSqlite } from '../support/sqlite.ts';
import type { App, AppScene } from './app.ts';
import { command } from './command.ts';
import { describeStores, sqliteCluster, stop } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';

const OLD = '0.6.0';
/** On a busy machine, a shorter lease could move an entity to the other build. */
const config = { leaseMs: 600_000 };

/** The first attempt under each idempotency key fails. */
async function program({ cluster, durable, machine, record }: AppScene) {
  const gate = machine.limit('gate', { concurrency: 5 });
  const serve = (name: string, mayFail: false | 'always') => {
    const job = machine
      .sequence<{ month?: string }>()
      .step(
        'send',
        ({ input, key, attempt }) => {
          record(input.month ?? key, String(key.split('/')[1]));
          if (attempt === 1) throw new Error('504');
        },
        { retries: 0, mayFail, limit: gate },
      )
      .done();
    const history = { keepMs: 3_600_000 };
    return durable.entities(cluster, durable.defineKind({ name, machine: job, history }));
  };
  const [mails, payouts] = [serve('mails', 'always'), serve('payouts', false)];
  await Promise.all([mails.started, payouts.started]);
  return { mails, payouts, limits: durable.limits(cluster) };
}

type Node = App<ReturnType<typeof program>>;
const FAILURE = { outcome: 'failed', step: 'send', error: '504' };
const run = (node: Node, key: string) =>
  node.call(async ({ mails }, id) => (await mails.create(id, {})).result(), key);
const result = (node: Node, key: string) =>
  node.call(({ mails }, id) => mails.get(id).result(), key);
const retry = (node: Node, key: string) =>
  node.call(
    ({ mails }, id) =>
      mails.retry(id, { failed: true }).catch((error) => `${error.reason}: ${error.message}`),
    key,
  );

describeRelease(OLD, 'failed jobs, on today’s build and on release', () => {
  describeStores((openCluster) => {
    test('after a rollback the release reads, continues and reopens failed jobs, and no later retry uses a stale idempotency key', async () => {
      const site = await openCluster();
      const first = await site.startApp('today', 'a', program);
      for (const key of ['read', 'retried', 'reopened']) await run(first, key);
      await first.call(({ limits }) => limits.pause('gate'));
      expect(await retry(first, 'retried')).toBe(true);
      const snapshot = (node: Node) => node.call(({ mails }) => mails.get('read').snapshot());
      const stored = await snapshot(first);
      await stop(first);

      const old = await site.startApp(OLD, 'b', program);
      await old.call(({ limits }) => limits.resume('gate'));
      expect(await snapshot(old)).toEqual(stored);
      expect(await result(old, 'retried')).toMatchObject({ outcome: 'done' });
      expect(await old.call(({ mails }) => mails.get('retried').history())).toHaveLength(4);
      await old.call(({ mails }) =>
        mails.reopen('reopened', { from: 'failed', to: 'send', accept: ['send'] }),
      );
      expect(await result(old, 'reopened')).toEqual(FAILURE);
      expect(await run(old, 'old')).toEqual(FAILURE);
      await stop(old);

      const last = await site.startApp('today', 'c', program);
      for (const key of ['old', 'reopened'])
        expect(await retry(last, key)).toMatch(/^unexpected: .*0\.6\.0.*reopen/);
      expect(await retry(last, 'read')).toBe(true);
      await result(last, 'read');
      const calls = site
        .effects()
        .map(({ build, key, what }) => `${build} ${key} ${what.slice(-2)}`);
      expect(calls.slice(3)).toEqual([
        `${OLD} retried #1`,
        `${OLD} reopened #2`,
        `${OLD} old #1`,
        'today read #1',
      ]);
    });
  });

  describeSqlite('in one cluster', () => {
    async function startBoth() {
      const site = sqliteCluster();
      const [old, today] = await Promise.all([
        site.startApp(OLD, 'old', program, { config }),
        site.startApp('today', 'today', program, { config }),
      ]);
      return { site, old, today };
    }

    test('an old owner refuses `retry` with `failed: true`, and the old `ls --strict` passes despite failed jobs', async () => {
      const { site, old, today } = await startBoth();
      const keyOn = await site.keysOf('mails', [old, today]);
      const keys = [keyOn(old), keyOn(today)] as const;
      for (const key of keys) await run(today, key);
      expect(await retry(today, keys[0])).toMatch(/^not_served: .*release may be older/);
      expect(await result(today, keys[0])).toEqual(FAILURE);
      expect(site.effects()).toHaveLength(2);
      expect(await command('today', old, ['ls', 'entities', '--failed'])).toHaveLength(2);
      await command(OLD, today, ['ls', '--strict']);
    });

    test('on both builds, a `replaceFinished` creation that waits behind a halted job runs after `resolve`, even with the same input if the job failed', async () => {
      const { site, old, today } = await startBoth();
      const keyOn = await site.keysOf('payouts', [old, today]);
      for (const owner of [old, today]) {
        const key = keyOn(owner);
        const add = (month: string) =>
          owner.call(
            async ({ payouts }, id, input) => {
              await payouts.create(id, input, { wait: false, ifExists: 'replaceFinished' });
            },
            key,
            { month },
          );
        const months = () => site.effects().flatMap((each) => (each.key === key ? each.what : []));
        const halted = () =>
          owner.call(async ({ payouts }, id) => (await payouts.get(id).snapshot())?.halted, key);
        await add('May');
        for (const [next, resolution, expected] of [
          ['May', { error: 'given up' }, ['May', 'May']],
          ['June', { output: undefined }, ['May', 'May', 'June']],
        ] as const) {
          await expect.poll(halted).toBe('504');
          await add(next);
          await owner.call(
            ({ payouts }, id, end) => payouts.resolve(id, 'send', end),
            key,
            resolution,
          );
          await expect.poll(months).toEqual(expected);
        }
      }
    });
  });
});
