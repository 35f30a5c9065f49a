/** `outputs`, `abort` and the migration of waiting jobs, beside a node of 0.5.0. */
import { expect, test } from 'vitest';
import type { AppScene } from './app.ts';
import { describeStores, stop } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';

const OLD = '0.5.0';

/** A bill halts after its step, except on today's build. An upload waits for `finish`. */
function program({ cluster, durable, machine, build, record }: AppScene) {
  const open: (() => void)[] = [];
  const bill = machine
    .sequence()
    .step('charge', ({ key }) => record('charge', key))
    .done(() => (build === 'today' ? 'paid' : JSON.parse('')));
  const upload = machine
    .sequence()
    .step('upload', ({ key }) => {
      record('upload', key);
      return new Promise<void>((resolve) => open.push(resolve));
    })
    .done();
  return {
    finish: () => open.pop()?.(),
    bills: durable.entities(cluster, durable.defineKind({ name: 'orders', machine: bill })),
    uploads: durable.entities(cluster, durable.defineKind({ name: 'uploads', machine: upload })),
  };
}

/**
 * Version 1 halts in its step. Version 2 migrates `context` and `inputs` together, and version 3
 * does so in two successive migrations.
 */
function payouts({ cluster, durable, machine }: AppScene, version = 1) {
  const payout = machine
    .sequence<{ amount: number }>()
    .step('pay', ({ input }) => (version === 1 ? JSON.parse('') : input.amount), { retries: 0 })
    .done(({ pay }) => pay);
  const inCents = ({ amount }: { amount: number }) => ({ amount: amount * 100 });
  const { context, inputs } = {
    context: (old: { input: { amount: number } }) => ({ ...old, input: inCents(old.input) }),
    inputs: { pay: inCents },
  };
  const migrate: object =
    [{}, { 1: { context, inputs } }, { 1: { context }, 2: { inputs } }][version - 1] ?? {};
  return {
    jobs: durable.entities(
      cluster,
      durable.defineKind({ name: 'orders', machine: payout, version, migrate: { ...migrate } }),
    ),
  };
}

describeStores((openCluster) => {
  describeRelease(OLD, 'release', () => {
    async function mixed(kind: string) {
      const site = await openCluster();
      const old = await site.startApp(OLD, 'a', program);
      const today = await site.startApp('today', 'b', program);
      return { site, old, today, keyOn: await site.keysOf(kind, [old, today]) };
    }

    test('refuses `retry` with `outputs`, and after an upgrade the new owner uses the step output that the release has stored', async () => {
      const { site, old, today, keyOn } = await mixed('orders');
      const key = keyOn(old);
      await today.call(async ({ bills }, id) => void (await bills.create(id)), key);
      await expect.poll(() => site.list('orders')).toMatchObject([{ halted: expect.any(String) }]);
      const retry = (choice: 'use' | 'discard') =>
        today.call(
          ({ bills }, id, outputs) =>
            bills
              .retry(id, { outputs, timeoutMs: 30_000 })
              .catch(({ reason, delivered }) => `${reason}, ${delivered}`),
          key,
          choice,
        );
      expect([await retry('use'), await retry('discard')]).toEqual([
        'not_served, no',
        'not_served, no',
      ]);
      await stop(old);
      expect(await retry('use')).toBe(true);
      expect(await today.call(({ bills }, id) => bills.get(id).result(), key)).toEqual({
        outcome: 'done',
        value: 'paid',
      });
      expect(site.effects()).toHaveLength(1);
    });

    test('ignores `abort: true` when it cancels its own job, but forwards the field to a job on a new node', async () => {
      const { site, old, today, keyOn } = await mixed('uploads');
      const keys = [keyOn(old), keyOn(today)];
      for (const key of keys)
        await old.call(async ({ uploads }, id) => void (await uploads.create(id)), key);
      await expect.poll(() => site.effects()).toHaveLength(2);
      const results = await old.call(async ({ uploads, finish }, ids) => {
        for (const id of ids) await uploads.get(id).ask({ type: 'cancel', abort: true });
        finish();
        return Promise.all(ids.map((id) => uploads.get(id).result()));
      }, keys);
      expect(results).toEqual([{ outcome: 'done' }, { outcome: 'cancelled' }]);
    });

    test.for([
      [OLD, 2],
      [OLD, 3],
      ['today', 2],
      ['today', 3],
    ] as const)(
      'halts a job whose step input is then migrated exactly once on %s, at version %i',
      async ([build, version]) => {
        const site = await openCluster();
        const old = await site.startApp(OLD, 'a', payouts);
        await old.call(async ({ jobs }) => void (await jobs.create('p', { amount: 19 })));
        await expect
          .poll(() => site.list('orders'))
          .toMatchObject([{ halted: expect.any(String) }]);
        await stop(old);
        const next = await site.startApp(build, 'b', payouts, { input: version });
        await next.call(({ jobs }) => jobs.retry('p', { timeoutMs: 30_000 }));
        expect(await next.call(({ jobs }) => jobs.get('p').result())).toEqual({
          outcome: 'done',
          value: 1_900,
        });
      },
    );
  });
});
