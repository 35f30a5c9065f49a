// Two workers and an API process run a light load on PostgreSQL for 90 minutes: jobs that end in
// every way, a schedule, rooms, pages with presence, a topic and the console. Heaps, tombstones
// and receipts must level off. A shorter run judges only the outcomes.
// The machine need not be idle, but a call that times out for lack of CPU time fails the run.
//   node campaigns/soak/run.mjs [--minutes 90] [--record]
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { timeNow, withProcesses } from '../../harness/fleet.mjs';
import { freePort } from '../../harness/free-port.mjs';
import { exactly } from '../../harness/goals.mjs';
import { flag, readOptions, whole } from '../../harness/options.mjs';
import { PostgresServer } from '../../harness/postgres-server.mjs';
import { report } from '../../harness/report.mjs';
import { FULL_MINUTES, growthRows, interruptionRow, outcomeRows, remainderRows } from './audit.mjs';
import { RETENTION_MS } from './jobs.mjs';
import { Pages, pollConsole } from './pages.mjs';

const COUNTS = `select
  (select count(*)::int from chartmesh_entity where state = 'forgotten') as tombstones,
  (select count(*)::int from chartmesh_once) as receipts,
  (select count(*)::int from chartmesh_inbox) as inbox,
  (select count(*)::int from chartmesh_history) as history,
  (select count(*)::int from chartmesh_field) as fields`;
/** The time for the last jobs to end, and later for their deletion. */
const SETTLE_MS = 30_000;
/**
 * The caches by key hold up to 100,000 entries. The load would take hours to fill them, and their
 * growth would hide a leak. So the run begins with this many thousands of keys.
 */
const FILLING_TURNS = 110;
/** The default of `idleMs`, for which those keys stay loaded. */
const IDLE_MS = 60_000;

const { minutes } = readOptions({ minutes: whole(FULL_MINUTES), record: flag });
const loadMs = minutes * 60_000;
let failures = 0;

const server = await PostgresServer.start(['max_connections=100']);
const pool = new pg.Pool(server.options);
try {
  await pool.query('create table audit (id serial, type text, number integer, state text)');
  await withProcesses(run);
} finally {
  await pool.end();
  await server.stop();
}

async function run(boot) {
  const clusterSecret = randomBytes(32).toString('hex');
  const [nodes, urls] = [[], []];
  for (const [at, role] of ['api', 'worker', 'worker'].entries()) {
    nodes.push(boot(`${role}-${at}`, new URL(`${role}.mjs`, import.meta.url)));
    urls.push(await nodes[at].start({ port: await freePort(), clusterSecret }, server.options));
  }
  const [api] = nodes;
  for (let turn = 0; turn < FILLING_TURNS; turn += 1) await api.ask('fillCaches', turn);
  await sleep(IDLE_MS);
  const pages = new Pages(urls.slice(1));
  await pages.open();

  const [jobs, samples] = [[], []];
  async function sample() {
    const usage = await Promise.all(nodes.map((node) => node.ask('sample')));
    const taken = { jobs: jobs.length, rows: (await pool.query(COUNTS)).rows[0], nodes: usage };
    console.log(JSON.stringify(taken));
    return taken;
  }
  async function addJob(number) {
    await api.ask('job', number);
    jobs.push(number);
    if (number % 5 === 0) await pages.watchJob(number);
  }
  // Two repairs at once would list the same halted jobs, and the second would find them finished.
  let repairing = null;
  function repair(turn) {
    repairing ??= api.ask('repair', turn).finally(() => {
      repairing = null;
    });
    return repairing;
  }
  await Promise.all([
    repeat(60_000, async () => samples.push(await sample())),
    repeat(200, addJob),
    repeat(1_000, (turn) => api.ask('room', turn)),
    repeat(1_000, (turn) => pages.visit(turn)),
    repeat(1_000, (turn) => pollConsole(urls[0], turn, jobs.at(-1) ?? 0)),
    repeat(10_000, repair, loadMs + SETTLE_MS),
  ]);
  await pages.close().catch(fail);
  await sleep(RETENTION_MS + SETTLE_MS);

  const remains = Object.entries(await api.ask('remains'));
  const last = await sample();
  report({
    name: 'soak',
    title: `Jobs, rooms, pages and the console run on PostgreSQL for ${minutes} minutes`,
    seeds: null,
    rows: [
      ...(await outcomeRows(pool, jobs)),
      exactly('failed calls and stale pages', 0, failures),
      interruptionRow(last),
      ...growthRows(samples),
      ...remains.map(([name, count]) => exactly(`remaining ${name}`, 0, count)),
      ...remainderRows(samples[0], last),
    ],
  });
}

/** Calls `act` at a fixed interval without waiting for earlier calls, so the load is constant. */
async function repeat(everyMs, act, forMs = loadMs) {
  const start = timeNow();
  const turns = [];
  for (let turn = 0; turn * everyMs < forMs; turn += 1) {
    await sleep(Math.max(0, start + turn * everyMs - timeNow()));
    turns.push(act(turn).catch(fail));
  }
  await Promise.all(turns);
}

function fail(error) {
  failures += 1;
  console.error(error);
}
