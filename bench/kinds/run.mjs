// Starts, deploys and idle nodes of an application with many kinds, beside the last release:
//   node bench/kinds/run.mjs [--kinds 100] [--rounds 3] [--joins 1] [--only PART]
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { withProcesses } from '../../harness/fleet.mjs';
import { readOptions, text, whole } from '../../harness/options.mjs';
import { LAST_RELEASE } from '../../harness/release.mjs';
import { onServer } from '../durable/server.mjs';
import { judged, showGoals } from '../support/goals.mjs';
import { machine } from '../support/machine.mjs';
import { cpuMsOf, postmasterOf } from '../support/process-usage.mjs';
import { releaseDist } from '../support/release.mjs';
import { median } from '../support/rounds.mjs';

const PROGRAM = new URL('node.mjs', import.meta.url);
/** The long lease keeps a node that is slow to start in the cluster. */
const CONFIG = {
  host: '127.0.0.1',
  port: 0,
  leaseMs: 60_000,
  clusterSecret: 'the secret of a benchmark of kinds',
};
const IDLE_MS = 10_000;
const JOIN_LIMIT_MS = 100_000;
/** Each figure, and its goal as a ratio to the release. */
const FIGURES = {
  stopCalls: ['calls of the store when one of three nodes stops', 1.1],
  joinCalls: ['calls of the store when it joins', 1.1],
  turnMs: ['longest turn of an idle SQLite node, CPU ms', 1.1],
  testMs: ['setting up testEntities, CPU ms', 1.1],
  readyMs: ['first start until ready, CPU ms', 1.1],
  serverMs: ['first start, CPU ms of PostgreSQL'],
  walKb: ['first start, kB of WAL'],
  p99Ms: ['p99 of jobs while two nodes join, ms', 1.1],
  idleBytes: ['bytes/s from PostgreSQL to three idle nodes', 1.1],
};
const PARTS = { calls, sqlite, tests, start, join };

const {
  kinds: count,
  rounds,
  joins,
  only,
} = readOptions({
  kinds: whole(100, { max: 1_000 }),
  rounds: whole(3),
  // The part `join` has its own number of rounds, because it is slow.
  joins: whole(1),
  only: text(undefined, Object.keys(PARTS).join(' or '), (name) => Object.hasOwn(PARTS, name)),
});
const builds = [
  { before: [], found: {} },
  { before: ['env', `BENCH_DIST=${releaseDist()}`], found: {} },
];

for (const part of only ? [only] : Object.keys(PARTS)) {
  // Two parts need only one round: the simulation is deterministic, and the figures on SQLite
  // differ by far more than their noise.
  for (let round = 0; round < ({ calls: 1, sqlite: 1, join: joins }[part] ?? rounds); round += 1) {
    for (const { before, found } of builds) {
      const figures = await withProcesses((boot) =>
        PARTS[part]((name) => boot(name, PROGRAM, before)),
      );
      for (const [name, value] of Object.entries(figures))
        found[name] = [...(found[name] ?? []), value];
    }
  }
}
const rows = Object.keys(builds[0].found).map((name) => {
  const [today, release] = builds.map(({ found }) => Math.round(median(found[name])));
  const [what, atMost] = FIGURES[name];
  return { what, today, release, atMost };
});
console.table(rows, ['what', 'today', 'release']);
console.log(JSON.stringify(machine()));
showGoals(
  rows
    .filter(({ atMost }) => atMost !== undefined)
    .map(({ what, today, release, atMost }) =>
      judged(
        `${what} / ${LAST_RELEASE}`,
        { measured: today / release },
        { atMost, ofRelease: true },
      ),
    ),
);

async function calls(boot) {
  const found = await boot('simulation').ask('countStoreCalls', count);
  return { stopCalls: found.stop.total, joinCalls: found.join.total };
}

async function sqlite(boot) {
  return { turnMs: await boot('sqlite').ask('longestIdleTurnMs', count) };
}

async function tests(boot) {
  return { testMs: await boot('test').ask('testSetupMs', count) };
}

function start(boot) {
  return onDatabase(boot, async ({ server, client, add }) => {
    const used = async () => {
      const wal = await client.query(`select (pg_current_wal_lsn() - '0/0') / 1000 as kb`);
      return { ms: cpuMsOf(postmasterOf(server)), kb: Number(wal.rows[0].kb) };
    };
    const before = await used();
    const readyMs = await add('a');
    const after = await used();
    return { readyMs, serverMs: after.ms - before.ms, walKb: after.kb - before.kb };
  });
}

/** One node runs jobs. Two more join it, and then all are idle. */
function join(boot) {
  return onDatabase(boot, async ({ client, nodes, add }) => {
    await add('a');
    const [first] = nodes;
    await first.ask('warmUp');
    const joinTwo = async () => {
      await Promise.all(['b', 'c'].map(add));
      await untilEven(client);
      await first.ask('stopJobs');
    };
    const [times] = await Promise.all([first.ask('runJobs'), joinTwo()]);
    await sleep(2_000);
    const rates = await Promise.all(nodes.map((node) => node.ask('bytesPerSecond', IDLE_MS)));
    return {
      p99Ms: times.sort((a, b) => a - b)[Math.floor(times.length * 0.99)],
      idleBytes: rates.reduce((sum, rate) => sum + rate),
    };
  });
}

/** Measures on an empty database. `add` starts a node, and returns its CPU time until ready. */
function onDatabase(boot, measure) {
  return onServer(async (server) => {
    const client = new pg.Client(server.options);
    await client.connect();
    const nodes = [];
    const add = (nodeName) => {
      nodes.push(boot(nodeName));
      return nodes
        .at(-1)
        .ask('start', { ...CONFIG, nodeName }, { postgres: server.options, count });
    };
    try {
      return await measure({ server, client, nodes, add });
    } finally {
      await Promise.all([client.end(), ...nodes.map((node) => node.end())]);
    }
  });
}

/** Waits until no node has more than a third of any kind's 256 shards, rounded up. */
async function untilEven(client) {
  const surplus = 'select from chartmesh_shard group by kind, life having count(*) > 86 limit 1';
  for (const end = performance.now() + JOIN_LIMIT_MS; performance.now() < end; await sleep(500)) {
    if ((await client.query(surplus)).rowCount === 0) return;
  }
  throw new Error(`the shards are uneven ${JOIN_LIMIT_MS} ms after the join`);
}
