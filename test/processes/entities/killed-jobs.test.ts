/** Jobs in real processes whose workers and database are killed. Needs a build. */
import { expect, onTestFinished, test } from 'vitest';
import { MixedCluster } from '../../compatibility/mixed-cluster.ts';
import { paymentsProgram } from '../../compatibility/payments.ts';
import { describePostgres, PostgresServer } from '../../support/postgres-server.ts';

const ROUNDS = ['worker', 'database', 'worker', 'database'];
const BATCH = 100;

describePostgres('on PostgreSQL', () => {
  test('kills of the worker and the database lose no job, and repeat no `atMostOnce` step', {
    timeout: 240_000,
  }, async () => {
    const server = await PostgresServer.start();
    onTestFinished(() => server.stop());
    const site = new MixedCluster(() => server.options);
    const idsIn = (step: string) =>
      site.effects().flatMap(({ what }) => (what.endsWith(` ${step}`) ? what.split(' ', 1) : []));
    const keysOf = async (status: string) => {
      const rows = await site.query(`select key from chartmesh_entity where status = '${status}'`);
      return rows.map(({ key }) => String(key));
    };
    let worker = await site.startApp('today', 'a', paymentsProgram);
    for (const [round, victim] of ROUNDS.entries()) {
      const ids = Array.from({ length: BATCH }, (_, index) => `job-${round}-${index}`);
      await worker.call(async ({ jobs }, keys) => {
        await Promise.all(keys.map((id) => jobs.create(id, { id }, { timeoutMs: 60_000 })));
      }, ids);
      await expect
        .poll(() => idsIn('pay').some((id) => ids.includes(id)), { interval: 5 })
        .toBe(true);
      if (victim === 'database') {
        await server.crash();
        await server.restart();
      } else {
        await worker.kill();
        worker = await site.startApp('today', 'a', paymentsProgram, { replaces: worker });
      }
    }
    await expect.poll(() => keysOf('active'), { timeout: 120_000 }).toEqual([]);

    const [done, halted, paid] = [await keysOf('done'), await keysOf('halted'), idsIn('pay')];
    expect(done.length + halted.length).toBe(400);
    // A kill leaves the outcome unknown of the payments that the store shows as running.
    expect(halted.length).toBeLessThanOrEqual(8);
    expect(paid).toEqual([...new Set(paid)]);
    expect(paid).toEqual(expect.arrayContaining(done));
    expect(new Set(idsIn('mail'))).toEqual(new Set(done));
  });
});
