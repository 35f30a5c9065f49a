// Three nodes on PostgreSQL call a provider for three tenants, under a limit of 10 calls at once and
// 50 a second. A part of the calls runs without faults, and the rest through repeated kills:
//   node campaigns/entities/limits.mjs [--calls 5000] [--kills 5] [--record]
import pg from 'pg';
import { entities, postgresStore } from '../../dist/durable/index.js';
import { createCluster } from '../../dist/index.js';
import { timeNow, withProcesses } from '../support/fleet.mjs';
import { freePort } from '../support/free-port.mjs';
import { atLeast, atMost, exactly, unjudged } from '../support/goals.mjs';
import { flag, readOptions, whole } from '../support/options.mjs';
import { PostgresServer } from '../support/postgres-server.mjs';
import { report } from '../support/report.mjs';
import { pause } from './service.mjs';

const NODE = new URL('limits-node.mjs', import.meta.url);
const PROVIDER = new URL('limits-provider.mjs', import.meta.url);
const CONCURRENCY = 10;
const RATE = 50;
/** The share of the calls of each tenant. The small ones come last, behind the backlog. */
const TENANTS = { large: 0.8, medium: 0.15, small: 0.05 };
/** The share of the calls whose rate is measured, after the creations and before the first kill. */
const CALM_SHARE = 0.2;
const CREATIONS_AT_ONCE = 100;
/** The campaign gives up when the provider has had no call for this long. */
const PATIENCE_MS = 60_000;

const options = readOptions({
  calls: whole(5_000, { min: 1_000, max: 1_000_000 }),
  kills: whole(5, { max: 100 }),
  record: flag,
});

const server = await PostgresServer.start();
const pool = new pg.Pool(server.options);
const cluster = createCluster();
try {
  await withProcesses(run);
} finally {
  await cluster.stop();
  await pool.end();
  await server.stop();
}

async function run(boot) {
  const provider = boot('provider', PROVIDER);
  const url = await provider.ask('listen');
  let booted = 0;
  const start = async () => {
    booted += 1;
    const node = boot(`n${booted}`, NODE);
    await node.ask('load', url);
    await node.start({ port: await freePort() }, server.options);
    return node;
  };
  const nodes = await Promise.all([start(), start(), start()]);
  await cluster.start({ nodeName: 'asker', port: await freePort(), store: postgresStore(pool) });
  const jobs = entities(cluster, { name: 'jobs' });
  await jobs.started;
  await createJobs(jobs, url);

  const count = () => provider.ask('count');
  const calmFrom = await count();
  const calmTo = Math.min(options.calls, calmFrom + Math.round(CALM_SHARE * options.calls));
  for (let round = 0; round < options.kills; round += 1) {
    await until(count, calmTo + (round * (options.calls - calmTo)) / options.kills);
    // Every third round kills all nodes.
    const victims = round % 3 === 2 ? [0, 1, 2] : [round % 3];
    await Promise.all(victims.map((index) => nodes[index].end()));
    await Promise.all(victims.map(async (index) => nodes.splice(index, 1, await start())));
  }
  const countDone = () => jobs.count({ status: 'done' }, { timeoutMs: PATIENCE_MS });
  await until(count, options.calls);
  await until(countDone, options.calls);

  const calls = await provider.ask('calls');
  const distinct = new Set(calls.map(({ path }) => path)).size;
  const calm = calls.slice(calmFrom, calmTo);
  const calmRate = ((calm.length - 1) / (calm.at(-1).at - calm[0].at)) * 1_000;
  const small = calls.filter(({ path }) => path.startsWith('/small/'));
  const whileSmall = calls.indexOf(small.at(-1)) - Math.max(calmFrom, calls.indexOf(small[0]));
  report({
    name: 'entities-limits',
    title: 'Calls for three tenants keep a limit for the whole cluster through kills',
    seeds: null,
    rows: [
      exactly('jobs that called the provider', options.calls, distinct),
      exactly('finished entities', options.calls, await countDone()),
      atMost('calls at once', CONCURRENCY, Math.max(...new Set(calls.map(({ open }) => open)))),
      atMost('calls in any second', RATE, mostInASecond(calls)),
      atLeast('rate without faults', 90, (100 * calmRate) / RATE, '%'),
      atMost('calls for each one of the smallest tenant', 4, whileSmall / small.length),
      exactly('permits left in the ledger', 0, await permitsLeft()),
      unjudged('repeated calls', calls.length - distinct),
      unjudged('killed processes', booted - nodes.length),
    ],
    notes: [],
  });
}

async function createJobs(jobs, url) {
  const tenants = Object.entries(TENANTS).flatMap(([tenant, share]) =>
    Array.from({ length: Math.ceil(share * options.calls) }, () => tenant),
  );
  const numbered = tenants.slice(-options.calls).entries();
  const createNext = async () => {
    for (const [number, tenant] of numbered) {
      const input = { tenant, url: `${url}/${tenant}/${number}` };
      await jobs.create(`j${number}`, input, { timeoutMs: PATIENCE_MS });
    }
  };
  await Promise.all(Array.from({ length: CREATIONS_AT_ONCE }, createNext));
}

function mostInASecond(calls) {
  let [first, most] = [0, 0];
  for (const [last, { at }] of calls.entries()) {
    while (at - calls[first].at >= 1_000) first += 1;
    most = Math.max(most, last - first + 1);
  }
  return most;
}

/** Waits a moment, since a node returns its last permit after the call. */
async function permitsLeft() {
  await pause(2_000);
  const { rows } = await pool.query('select body from chartmesh_limit');
  const [, { members }] = JSON.parse(rows[0].body.toString());
  return members.flatMap(({ held }) => held).reduce((sum, [, count]) => sum + count, 0);
}

/** Gives up silently when the count stops growing, since the report then shows what is missing. */
async function until(count, goal) {
  for (let last = -1, grewAt = timeNow(); timeNow() - grewAt < PATIENCE_MS; await pause(250)) {
    const now = await count();
    if (now >= goal) return;
    if (now > last) [last, grewAt] = [now, timeNow()];
  }
}
