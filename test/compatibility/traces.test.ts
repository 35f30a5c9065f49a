/**
 * The stored trace of a job's attempts, and `retry` with `now: true`, in a cluster with release
 * 0.7.0, which supports neither.
 */
import { expect, test } from 'vitest';
import { describeSqlite } from '../support/sqlite.ts';
import type { App, AppScene } from './app.ts';
import { command } from './command.ts';
import { describeStores, sqliteCluster, stop } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';

const OLD = '0.7.0';
/** On a busy machine, a shorter lease could move an entity to the other build. */
const config = { leaseMs: 600_000, guestsMayManage: true };

/** The input decides how the first attempt ends. Each second attempt succeeds. */
async function program({ cluster, durable, machine, record }: AppScene) {
  const job = machine
    .sequence<{ first: string }>()
    .step(
      'send',
      ({ input: { first }, key, attempt }) => {
        record(key, String(key.split('/')[1]));
        if (attempt > 1 || first === 'succeeds') return;
        const retryAfterMs = first === 'waits' ? 3_600_000 : 0;
        throw Object.assign(new Error('504'), { retryAfterMs, retryable: first !== 'halts' });
      },
      { minDelayMs: 1 },
    )
    .done();
  const mails = durable.entities(cluster, durable.defineKind({ name: 'mails', machine: job }));
  await mails.started;
  return { mails };
}

type Node = App<ReturnType<typeof program>>;
const create = (node: Node, key: string, first: string) =>
  node.call(
    async ({ mails }, id, how) => void (await mails.create(id, { first: how })),
    key,
    first,
  );
const snapshot = (node: Node, key: string) =>
  node.call(({ mails }, id) => mails.get(id).snapshot(), key);
const count = (node: Node, status: 'done' | 'delayed' | 'halted') =>
  node.call(({ mails }, wanted) => mails.count({ status: wanted }), status);

describeRelease(OLD, 'the stored trace of a job’s attempts, with release', () => {
  describeStores((openCluster) => {
    test('after a rollback the release reads and continues traced jobs, and the jobs that it has written have an empty trace', async () => {
      const site = await openCluster();
      const keys = ['succeeds', 'fails', 'halts', 'waits'];
      const snapshots = (node: Node) => Promise.all(keys.map((key) => snapshot(node, key)));
      const first = await site.startApp('today', 'a', program, { config });
      for (const key of keys) await create(first, key, key);
      const counts = (node: Node) =>
        Promise.all([count(node, 'done'), count(node, 'halted'), count(node, 'delayed')]);
      await expect.poll(() => counts(first)).toEqual([2, 1, 1]);
      await first.call(({ mails }) => mails.deliver('waits', { type: 'cancel' }, { by: 'ada' }));
      expect(await command('today', first, ['show', 'mails/waits'])).toMatchObject([
        { trace: { cancel: { by: 'ada' }, steps: [{ error: 'Error: 504' }] } },
      ]);
      expect(await command(OLD, first, ['show', 'mails/halts'])).toMatchObject([{ halted: '504' }]);
      const stored = await snapshots(first);
      await stop(first);

      const old = await site.startApp(OLD, 'b', program, { config });
      expect(await snapshots(old)).toEqual(stored);
      await old.call(async ({ mails }) => {
        await mails.retry('halts');
        await mails.deliver('waits', { type: 'cancel', abort: true });
      });
      await expect.poll(() => counts(old)).toEqual([4, 0, 0]);
      const unknown = { createdAt: null, cancel: null, steps: [], earlier: 0 };
      expect((await command('today', old, ['show', 'mails/fails']))[0].trace).toEqual(unknown);
      await create(old, 'old', 'halts');
      await expect.poll(() => count(old, 'halted')).toBe(1);
      await stop(old);

      const last = await site.startApp('today', 'c', program, { config });
      const traceOf = async (key: string) =>
        (await command('today', last, ['show', `mails/${key}`]))[0].trace;
      expect(await traceOf('fails')).toMatchObject({ steps: [{ attempts: 2 }] });
      for (const key of ['halts', 'old']) expect(await traceOf(key)).toEqual(unknown);
      const halts = site.effects().filter(({ key }) => key === 'halts');
      expect(halts.map(({ build }) => build)).toEqual(['today', OLD]);
      expect(halts[1]?.what).toBe(halts[0]?.what);
    });
  });

  describeSqlite('in one cluster', () => {
    test('a worker of 0.7.0 refuses `retry` with `now: true`, and its job stays in its backoff', async () => {
      const site = sqliteCluster();
      const [old, today] = await Promise.all([
        site.startApp(OLD, 'old', program, { config }),
        site.startApp('today', 'today', program, { config }),
      ]);
      const keyOn = await site.keysOf('mails', [old, today]);
      const [onOld, onToday] = [keyOn(old), keyOn(today)];
      for (const key of [onOld, onToday]) await create(old, key, 'waits');
      await expect.poll(() => count(today, 'delayed')).toBe(2);
      const now = (key: string) =>
        today.call(
          ({ mails }, id) =>
            mails.retry(id, { now: true }).catch((error) => `${error.reason}: ${error.message}`),
          key,
        );
      expect(await now(onOld)).toMatch(/^not_served: .*release may be older/);
      await expect(command('today', today, ['retry', `mails/${onOld}`, '--now'])).rejects.toThrow(
        'Upgrade the nodes that serve this kind',
      );
      expect(await now(onToday)).toBe(true);
      await expect.poll(() => count(today, 'done')).toBe(1);
      expect((await snapshot(today, onOld))?.steps).toMatchObject([
        { status: 'paused', attempt: 1 },
      ]);
    });
  });
});
