/** Jobs that have failed or halted, and creations that wait behind them. */
import { expect, test } from 'vitest';
import type { App, AppScene } from './app.ts';
import { describeStores, stop } from './mixed-cluster.ts';
import { describeDeploys, isSince } from './release.ts';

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
  return { mails, payouts };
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

describeDeploys('failed and halted jobs', '0.6.0', (from, to) => {
  describeStores((openCluster) => {
    test('a failed job is unchanged, and is retried only if its idempotency key was stored', async () => {
      const site = await openCluster();
      const first = await site.startApp(from, 'a', program);
      for (const key of ['retried', 'reopened']) expect(await run(first, key)).toEqual(FAILURE);
      const snapshot = (node: Node) => node.call(({ mails }) => mails.get('retried').snapshot());
      const stored = await snapshot(first);
      await stop(first);

      const next = await site.startApp(to, 'b', program);
      expect(await snapshot(next)).toEqual(stored);
      await next.call(({ mails }) =>
        mails.reopen('reopened', { from: 'failed', to: 'send', accept: ['send'] }),
      );
      expect(await result(next, 'reopened')).toEqual(FAILURE);
      const calls = () =>
        site
          .effects()
          .slice(2)
          .map(({ key, what }) => `${key} ${what.slice(-2)}`);
      if (isSince('0.7.0', from)) {
        expect(await retry(next, 'retried')).toBe(true);
        expect(await result(next, 'retried')).toMatchObject({ outcome: 'done' });
        expect(calls()).toEqual(['reopened #2', 'retried #1']);
      } else {
        expect(await retry(next, 'retried')).toMatch(/^\w+: .*0\.6\.0.*reopen/);
        expect(calls()).toEqual(['reopened #2']);
      }
    });

    test('a `replaceFinished` creation that waits behind a halted job runs after `resolve`', async () => {
      const site = await openCluster();
      const first = await site.startApp(from, 'a', program);
      const add = (month: string) =>
        first.call(
          async ({ payouts }, input) =>
            void (await payouts.create('p', input, { wait: false, ifExists: 'replaceFinished' })),
          { month },
        );
      await add('May');
      await expect.poll(() => site.list('payouts')).toMatchObject([{ halted: '504' }]);
      await add('June');
      await stop(first);

      const next = await site.startApp(to, 'b', program);
      await next.call(({ payouts }) => payouts.resolve('p', 'send', { output: undefined }));
      await expect.poll(() => site.effects().map(({ what }) => what)).toEqual(['May', 'June']);
    });
  });
});
