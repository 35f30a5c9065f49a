/**
 * The commands and the console with their default options, on many kinds and a database with a
 * round-trip time of 20 ms.
 */
import pg from 'pg';
import { expect, onTestFinished, test } from 'vitest';
import { CountingProxy } from '../../../harness/counting-proxy.mjs';
import type { LimitsView, MachineView, Overview } from '../../../src/console/protocol/views.ts';
import { defineKind, entities, postgresStore } from '../../../src/durable/index.ts';
import { limit, sequence } from '../../../src/machine.ts';
import { consoleOf } from '../../console/client.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';
import { describePostgres, PostgresServer } from '../../support/postgres-server.ts';

const machine = sequence()
  .sleep('wait', 86_400_000)
  .step('send', () => {}, { limit: limit('smtp', { concurrency: 2 }) })
  .done();
const LONG = { timeout: 300_000 };

async function start() {
  const server = await PostgresServer.start();
  const proxy = await CountingProxy.start(server);
  const pool = new pg.Pool(proxy.options).on('error', () => {});
  onTestFinished(async () => {
    await pool.end();
    proxy.stop();
    await server.stop();
  });
  const { cluster } = await LocalNode.start({ nodeName: 'app', store: postgresStore(pool) });
  const kinds = Array.from({ length: 100 }, (_, n) =>
    entities(cluster, defineKind({ name: `k${n}`, machine })),
  );
  await Promise.all(kinds.map(({ started }) => started));
  const addJobs = (key: string) =>
    Promise.all(kinds.map((jobs) => jobs.create(key, undefined, { timeoutMs: 60_000 })));
  await addJobs('a');
  proxy.delayMs = 10;
  const { user, port, database } = proxy.options;
  return { cluster, addJobs, url: `postgres://${user}@127.0.0.1:${port}/${database}` };
}

describePostgres('with 100 kinds in a database whose round trip takes 20 ms', () => {
  test('`ls` counts the entities of every kind, and `doctor` finds no problem', LONG, async () => {
    const { url } = await start();
    const { code, stdout, stderr } = await callProgram(['ls', '--store', url]);
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    expect(stdout.match(/^entity:k\d+ +wait +1 /gm)).toHaveLength(100);
    const doctor = await callProgram(['doctor', '--store', url]);
    expect(doctor.code, doctor.stdout).toBe(0);
  });

  test(
    'the console counts the entities of every kind, and updates the counts after a change',
    LONG,
    async () => {
      const { cluster, addJobs } = await start();
      const ops = consoleOf(cluster);
      const overviewWith = (count: number) => async () => {
        const { machines, problems } = await ops.view<Overview>('overview');
        return { counted: machines.filter(({ total }) => total === count).length, problems };
      };
      const polling = { timeout: 120_000, interval: 1_000 };
      await expect.poll(overviewWith(1), polling).toEqual({ counted: 100, problems: [] });
      await addJobs('b');
      await expect.poll(overviewWith(2), polling).toEqual({ counted: 100, problems: [] });
      await expect
        .poll(() => ops.view<MachineView>('machine', { machine: 'entity:k99' }))
        .toMatchObject({ failures: [], page: { rows: [{ key: 'a' }, { key: 'b' }] } });
      await expect
        .poll(() => ops.view<LimitsView>('limits'))
        .toMatchObject({ failures: [], limits: [{ name: 'smtp' }] });
    },
  );
});
