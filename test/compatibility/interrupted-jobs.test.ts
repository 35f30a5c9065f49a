import { expect, test } from 'vitest';
import { describeStores } from './mixed-cluster.ts';
import { type PaymentsApp, paymentsProgram } from './payments.ts';
import { describeDeploys } from './release.ts';

const JOBS = [
  { id: 'running', hangsIn: 'mail', waitsAs: 'mail running' },
  { id: 'paused', failsIn: 'reserve', waitsAs: 'reserve paused' },
  { id: 'paying', hangsIn: 'pay', waitsAs: 'pay running' },
  { id: 'queued', waitsAs: 'pay queued' },
];

const stateOf = (node: PaymentsApp, id: string) =>
  node.call(async ({ jobs }, key) => {
    const { halted, output, value, steps } = (await jobs.get(key).snapshot()) ?? {};
    return halted ? 'halted' : (output ?? `${value} ${steps?.[0]?.status}`);
  }, id);

describeDeploys('jobs that a crash has interrupted', '0.5.0', (from, to) => {
  describeStores((openCluster) => {
    test('each step continues under its idempotency key, and no payment is repeated', async () => {
      const site = await openCluster();
      const before = await site.startApp(from, 'a', paymentsProgram, { input: true });
      for (const job of JOBS) {
        await before.call(
          async ({ jobs }, input) => void (await jobs.create(input.id, input)),
          job,
        );
        await expect.poll(() => stateOf(before, job.id)).toBe(job.waitsAs);
      }
      await before.kill();

      const after = await site.startApp(to, 'a', paymentsProgram, { replaces: before });
      const done = { outcome: 'done', value: 'reserve,pay,mail' };
      await expect
        .poll(() => Promise.all(JOBS.map(({ id }) => stateOf(after, id))))
        .toEqual([done, done, 'halted', done]);
      const calls = site.effects().filter(({ build }) => build === to);
      expect(calls.map(({ what }) => what).sort()).toEqual([
        ...['paused mail', 'paused pay', 'paused reserve'],
        ...['queued mail', 'queued pay', 'running mail'],
      ]);
      expect(new Set(site.effects().map(({ key }) => key)).size).toBe(11);
    });
  });
});
