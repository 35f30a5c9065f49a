/** Jobs that are done, halted or in a backoff, and the stored trace of their attempts. */
import { expect, test } from 'vitest';
import type { App, AppScene } from './app.ts';
import { command } from './command.ts';
import { describeStores, stop } from './mixed-cluster.ts';
import { describeDeploys, isSince } from './release.ts';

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

const counts = (node: Node) =>
  Promise.all([count(node, 'done'), count(node, 'halted'), count(node, 'delayed')]);

describeDeploys('jobs with failed attempts', '0.6.0', (from, to) => {
  describeStores((openCluster) => {
    test('are unchanged, show the trace that was stored, and continue under their idempotency keys', async () => {
      const site = await openCluster();
      const keys = ['succeeds', 'fails', 'halts', 'waits'];
      const snapshots = (node: Node) => Promise.all(keys.map((key) => snapshot(node, key)));
      const first = await site.startApp(from, 'a', program);
      for (const key of keys) await create(first, key, key);
      await expect.poll(() => counts(first)).toEqual([2, 1, 1]);
      const stored = await snapshots(first);
      await stop(first);

      const next = await site.startApp(to, 'b', program);
      expect(await snapshots(next)).toMatchObject(stored);
      const [{ trace }] = await command(to, next, ['show', 'mails/fails']);
      expect(trace).toMatchObject(
        isSince('1.0.0', from)
          ? { steps: [{ attempts: 2 }] }
          : { createdAt: null, cancel: null, steps: [], earlier: 0 },
      );
      await next.call(({ mails }) =>
        Promise.all([mails.retry('halts'), mails.retry('waits', { now: true })]),
      );
      await expect.poll(() => counts(next)).toEqual([4, 0, 0]);
      for (const job of ['halts', 'waits']) {
        const calls = site.effects().filter(({ key }) => key === job);
        expect(calls.map(({ build }) => build)).toEqual([from, to]);
        expect(calls[1]?.what).toBe(calls[0]?.what);
      }
    });
  });
});
