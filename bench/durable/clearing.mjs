// The part of `lists` that counts the statements of `chartmesh forget`, with and without a status.
import { randomUUID } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import pg from 'pg';
import { defineKind, entities, limits, postgresStore } from '../../dist/durable/index.js';
import { limit, sequence } from '../../dist/machine.js';
import { LocalCluster, systemPorts } from '../../dist/parts.js';
import { run } from '../../harness/child-process.mjs';
import { CountingProxy } from '../../harness/counting-proxy.mjs';
import { PostgresServer } from '../../harness/postgres-server.mjs';

const JOBS = 1_000;
const MAX_RATIO = 1.5;
const PATIENT = { timeoutMs: 600_000 };
const PROGRAM = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url));

const machine = sequence()
  .step('work', () => {}, { limit: limit('slots', { concurrency: 2 }) })
  .done();

export async function measureClearing() {
  const plain = await statementsOf(['--older', '0s']);
  const queued = await statementsOf(['--status', 'queued']);
  console.log(`clearing ${JOBS} queued jobs, with PostgreSQL 20 ms away`);
  console.table({
    'forget --older 0s': { statements: plain },
    'forget --status queued': { statements: queued },
  });
  console.log(`ratio: ${(queued / plain).toFixed(2)}; goal: at most ${MAX_RATIO}`);
  if (queued > plain * MAX_RATIO) process.exitCode = 1;
}

async function statementsOf(filter) {
  const server = await PostgresServer.start();
  const proxy = await CountingProxy.start(server);
  const pool = new pg.Pool(proxy.options).on('error', () => {});
  const cluster = new LocalCluster({ ...systemPorts(), allowPortZero: true });
  try {
    const [store, clusterSecret] = [postgresStore(pool), randomUUID()];
    await cluster.start({
      store,
      host: '127.0.0.1',
      port: 0,
      clusterSecret,
      guestsMayManage: true,
    });
    const jobs = entities(cluster, defineKind({ name: 'jobs', machine }));
    await jobs.started;
    await limits(cluster).pause('slots');
    await Promise.all(Array.from({ length: JOBS }, (_, n) => jobs.create(`j${n}`, {}, PATIENT)));
    await proxy.settle();
    proxy.delayMs = 10;
    const env = { ...process.env, CHARTMESH_SECRET: clusterSecret };
    const args = ['forget', 'jobs', ...filter, '--yes', '--seed', cluster.getLocalNodeId()];
    const { status, stderr } = await run(process.execPath, [PROGRAM, ...args], { env });
    if (status !== 0) throw new Error(`forget has ended with ${status}: ${stderr}`);
    const { requests } = proxy.tally;
    const left = await jobs.count();
    if (left > 0) throw new Error(`${left} jobs are left`);
    return requests;
  } finally {
    await cluster.stop();
    await pool.end();
    proxy.stop();
    await server.stop();
  }
}
