// Three nodes on PostgreSQL call a provider for three tenants, under a limit of 10 calls at once and
// 50 a second. A part of the calls runs without faults, and the rest through repeated kills. Last,
// jobs of two priorities wait under a pause while all nodes are killed:
//   node campaigns/entities/limits.mjs [--calls 5000] [--kills 5] [--short] [--mixed] [--record]
// With --short, calls take 20 ms and have no rate, group or priority, so nodes reuse their permits.
// With --mixed, one node runs the last release.

import { fileURLToPath } from 'node:url';
import pg from 'pg';
import { entities, limits, postgresStore } from '../../dist/durable/index.js';
import { createCluster } from '../../dist/index.js';
import { timeNow, withProcesses } from '../../harness/fleet.mjs';
import { freePort } from '../../harness/free-port.mjs';
import { atLeast, atMost, exactly, unjudged } from '../../harness/goals.mjs';
import { flag, readOptions, whole } from '../../harness/options.mjs';
import { PostgresServer } from '../../harness/postgres-server.mjs';
import {
  buildRelease,
  LAST_RELEASE,
  releaseFolder,
  releaseProblem,
} from '../../harness/release.mjs';
import { report } from '../../harness/report.mjs';
import { pause } from './service.mjs';

const NODE = new URL('limits-node.mjs', import.meta.url);
const PROVIDER = new URL('limits-provider.mjs', import.meta.url);
const TODAY = fileURLToPath(new URL('../..', import.meta.url));
const CONCURRENCY = 10;
const RATE = 50;
const GRACE_MS = 6_000;
/** The share of the calls of each tenant. The small ones come last, behind the backlog. */
const TENANTS = { large: 0.8, medium: 0.15, small: 0.05 };
/**
 * The fraction of the calls that is used to measure the rate. These calls come after the creations
 * and before the first kill.
 */
const CALM_SHARE = 0.2;
/** The number of jobs of each priority that wait under the pause. */
const PAUSED_JOBS = 100;
const CREATIONS_AT_ONCE = 100;
/** The campaign gives up when the provider has had no call for this long. */
const PATIENCE_MS = 60_000;

const options = readOptions({
  calls: whole(5_000, { min: 1_000, max: 1_000_000 }),
  kills: whole(5, { max: 100 }),
  short: flag,
  mixed: flag,
  record: flag,
});

if (options.mixed) {
  const problem = releaseProblem(LAST_RELEASE);
  if (problem !== null) throw new Error(problem);
  buildRelease(LAST_RELEASE);
}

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
  const url = await provider.ask('listen', options.short ? 20 : 100);
  let booted = 0;
  const start = async (index) => {
    booted += 1;
    const node = boot(`n${booted}`, NODE);
    const folder = options.mixed && index === 0 ? releaseFolder(LAST_RELEASE) : TODAY;
    await node.ask('load', url, folder, options.short);
    await node.start({ port: await freePort() }, server.options);
    return node;
  };
  const nodes = await Promise.all([0, 1, 2].map(start));
  await cluster.start({ nodeName: 'asker', port: await freePort(), store: postgresStore(pool) });
  const jobs = entities(cluster, { name: 'jobs' });
  await jobs.started;
  // Without a pause, short jobs would end as fast as they are created.
  if (options.short) await limits(cluster).pause('provider', { timeoutMs: PATIENCE_MS });
  await createJobs(jobs, url);
  if (options.short) await limits(cluster).resume('provider', { timeoutMs: PATIENCE_MS });

  const kill = async (victims) => {
    await Promise.all(victims.map((index) => nodes[index].end()));
    await Promise.all(victims.map(async (index) => nodes.splice(index, 1, await start(index))));
  };
  const count = () => provider.ask('count');
  const calmFrom = await count();
  const calmTo = Math.min(options.calls, calmFrom + Math.round(CALM_SHARE * options.calls));
  for (let round = 0; round < options.kills; round += 1) {
    await until(count, calmTo + (round * (options.calls - calmTo)) / options.kills);
    // Every third round kills all nodes.
    await kill(round % 3 === 2 ? [0, 1, 2] : [round % 3]);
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
  const done = await countDone();
  const paused = await pauseThroughKills({ jobs, url, provider, kill });
  const rateAndOrder = [
    atMost('calls in any second', RATE, mostInASecond(calls)),
    atLeast('rate without faults', 90, (100 * calmRate) / RATE, '%'),
    atMost('calls for each one of the smallest tenant', 4, whileSmall / small.length),
    // Calls that have their permits at the same time may arrive in any order.
    atMost('calls that passed one of a higher priority', CONCURRENCY, paused.overtaking),
  ];
  report({
    name: ['entities-limits', ...['short', 'mixed'].filter((name) => options[name])].join('-'),
    title: 'Calls for three tenants keep a limit for the whole cluster through kills',
    seeds: null,
    rows: [
      exactly('jobs that called the provider', options.calls, distinct),
      exactly('finished entities', options.calls, done),
      atMost('calls at once', CONCURRENCY, Math.max(...new Set(calls.map(({ open }) => open)))),
      ...(options.short ? [] : rateAndOrder),
      exactly('calls during a pause, through the kill of all nodes', 0, paused.early),
      exactly('paused jobs that called afterwards', 2 * PAUSED_JOBS, paused.called),
      exactly('permits left in the ledger', 0, await permitsLeft()),
      unjudged('repeated calls', calls.length - distinct),
      unjudged('killed processes', booted - nodes.length),
    ],
    notes: [],
  });
}

/** The jobs of the high priority are created last, so that their age cannot put them first. */
async function pauseThroughKills({ jobs, url, provider, kill }) {
  const patience = { timeoutMs: PATIENCE_MS };
  const before = await provider.ask('count');
  const count = async () => (await provider.ask('count')) - before;
  await limits(cluster).pause('provider', patience);
  for (const [tenant, priority] of Object.entries({ news: 0, resets: 9 })) {
    const create = (_, number) =>
      jobs.create(
        `${tenant}${number}`,
        { tenant, priority, url: `${url}/${tenant}/${number}` },
        patience,
      );
    await Promise.all(Array.from({ length: PAUSED_JOBS }, create));
  }
  await kill([0, 1, 2]);
  // The killed nodes count as waiting until their grace period has passed.
  await pause(GRACE_MS);
  await until(async () => (await limits(cluster).list(patience))[0]?.queued ?? 0, 2 * PAUSED_JOBS);
  const early = await count();
  await limits(cluster).resume('provider', patience);
  await until(count, 2 * PAUSED_JOBS);
  const paths = (await provider.ask('calls')).slice(before).map(({ path }) => path);
  const untilLastReset = paths.slice(
    0,
    paths.findLastIndex((path) => path.startsWith('/resets/')),
  );
  const overtaking = untilLastReset.filter((path) => path.startsWith('/news/')).length;
  return { early, called: new Set(paths).size, overtaking };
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

/**
 * Polls until `count` reaches `goal`. It returns without an error if the count stops growing, since
 * the report then shows what is missing.
 */
async function until(count, goal) {
  for (let last = -1, grewAt = timeNow(); timeNow() - grewAt < PATIENCE_MS; await pause(250)) {
    const now = await count();
    if (now >= goal) return;
    if (now > last) [last, grewAt] = [now, timeNow()];
  }
}
