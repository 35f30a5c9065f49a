/**
 * A program with crashes, cancellations and long errors behaves as on 0.6.0, and today's commands
 * work with workers of 0.6.0.
 */
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { releaseFolder } from '../../harness/release.mjs';
import { fieldsOf } from '../../src/fields.ts';
import { callProgram } from '../support/call-program.ts';
import type { AppScene } from './app.ts';
import { describeStores, SECRET, stop } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';

const OLD = '0.6.0';
const PROGRAM = `
import { check, defineKind, entities } from 'chartmesh/durable';
import { sequence } from 'chartmesh/machine';
import { createSimulation } from 'chartmesh/testing';

class Result { rows = [{ id: 7, reload() {} }]; }
const [keys, failures] = [[], []];
const work = ({ input, key, attempt }) => {
  if (input.errorLength) throw new Error('x'.repeat(input.errorLength));
  keys.push(key);
  return attempt === 1 ? new Promise(() => {}) : new Result();
};
const machine = sequence().step('work', work, { retries: 0, mayFail: 'always' }).done(({ work }) => work);
let jobs;
const sim = createSimulation({
  nodes: 1,
  onStart: ({ cluster }) => {
    jobs = entities(cluster, defineKind({ name: 'jobs', machine }));
    cluster.events$.subscribe(({ type, entity }) => type === 'step.failed' && failures.push(entity));
  },
});
sim.start();
await sim.settle(jobs.create('crashed', { amount: 7 }));
await sim.advance(1_000);
await sim.settle(jobs.get('crashed').ask({ type: 'cancel', abort: 'true' }));
const migrate = { 1: { context: (old) => ({ ...old, input: { amount: 700 } }) } };
const next = defineKind({ name: 'jobs', machine, version: 2, migrate });
const { ok, warnings } = await sim.settle(check(next, { store: sim.store }));
sim.kill('n1');
sim.start('n1');
await sim.advance(20_000);
await sim.settle(jobs.create('fitting', { errorLength: 400_000 }));
await sim.advance(1_000);
const [crashed, fitting] = await sim.settle(jobs.list());
const long = await sim.settle(jobs.create('long', { errorLength: 700_000 }));
console.log(JSON.stringify({
  check: { ok, warnings },
  output: crashed.output,
  lengths: [fitting.output.error.length, (await sim.settle(long.result())).error.length],
  calls: [keys.length, new Set(keys).size],
  failures,
}));
`;

const worker = async ({ cluster, durable, machine: { limit, sequence } }: AppScene) => {
  const machine = sequence<{ hangs?: true }>()
    .step('send', ({ input }) => input.hangs && new Promise<void>(() => {}), {
      limit: limit('smtp', { perNode: 1 }),
    })
    .done();
  const mails = durable.entities(
    cluster,
    durable.defineKind({ name: 'mails', machine, handOverMs: 1 }),
  );
  await mails.started;
  return { mails, limits: durable.limits(cluster) };
};

describeRelease(OLD, 'release', () => {
  test('and today’s build behave alike for a crashed step, a class instance as result, a cancellation, long errors and `check`', () => {
    for (const cwd of [releaseFolder(OLD), '.']) {
      const args = ['--input-type=module', '--eval', PROGRAM];
      const printed = execFileSync(process.execPath, args, { cwd, encoding: 'utf8' });
      expect(JSON.parse(printed), cwd).toEqual({
        check: { ok: true, warnings: [] },
        output: { outcome: 'done', value: { rows: [{ id: 7 }] } },
        lengths: [400_000, 700_000],
        calls: [2, 1],
        failures: ['jobs/fitting', 'jobs/long'],
      });
    }
  });

  describeStores((open) => {
    test('obeys a `chartmesh pause` that was issued while no node ran, and `chartmesh forget` removes its queued jobs', async () => {
      const site = await open();
      const { host, user, database } = fieldsOf(site.store);
      const store = host ? `postgres://${user}@/${database}?host=${host}` : String(site.store);
      const cli = (...args: string[]) =>
        callProgram([...args, '--store', store], { CHARTMESH_SECRET: SECRET });
      const first = await site.startApp(OLD, 'a', worker);
      await first.call(async ({ mails }) => (await mails.create('sent', {})).result());
      await stop(first);
      expect(await cli('pause', 'smtp')).toMatchObject({ code: 0, stderr: '' });

      const second = await site.startApp(OLD, 'b', worker, { config: { guestsMayManage: true } });
      await second.call(async ({ mails }) => {
        for (const key of ['a1', 'a2', 'b1', 'b2']) await mails.create(key, { hangs: true });
      });
      await expect
        .poll(() => second.call(({ limits }) => limits.list()))
        .toMatchObject([{ running: 0, queued: 4, paused: { until: null } }]);
      expect((await cli('ls')).stdout).toMatch(/entity:mails +send +4/);
      // When the command checks b1 and b2, the old node ignores the key filter and returns a1 and
      // a2.
      const cleared = await cli('forget', 'mails', '--status=queued', '--key-prefix=b', '--yes');
      expect(cleared).toMatchObject({ stdout: '2 of 2 entities done\n', code: 0 });
      const left = await second.call(async ({ mails }) =>
        (await mails.list()).map(({ key }) => key),
      );
      expect(left).toEqual(['a1', 'a2', 'sent']);
    });
  });
});
