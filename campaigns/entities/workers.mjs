// Workers on PostgreSQL run a steady stream of jobs under limits with `perNode`. They grow from one
// to three, one is killed, two steps block the event loop, and all are replaced in turn:
//   node campaigns/entities/workers.mjs [--mixed] [--record]
// With --mixed, every other worker runs the last release.

import { appendFileSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import pg from 'pg';
import { entities, postgresStore } from '../../dist/durable/index.js';
import { createCluster } from '../../dist/index.js';
import { timeNow, withProcesses } from '../../harness/fleet.mjs';
import { freePort } from '../../harness/free-port.mjs';
import { atLeast, atMost, exactly, unjudged } from '../../harness/goals.mjs';
import { flag, readOptions } from '../../harness/options.mjs';
import { PostgresServer } from '../../harness/postgres-server.mjs';
import {
  buildRelease,
  LAST_RELEASE,
  releaseFolder,
  releaseProblem,
} from '../../harness/release.mjs';
import { report } from '../../harness/report.mjs';
import { pause } from './service.mjs';

const NODE = new URL('workers-node.mjs', import.meta.url);
const TODAY = fileURLToPath(new URL('../..', import.meta.url));
const KINDS = ['pages', 'sheets', 'payouts'];
/**
 * How long a step blocks the event loop, which is longer than the default lease. The block also
 * prolongs the other calls of that process, so `graceMs` must exceed it.
 */
const BLOCK_MS = 7_000;
const LIMITS = { browsers: { perNode: 2 }, bank: { perNode: 2, concurrency: 4, graceMs: 12_000 } };
const CALL_MS = 500;
/** Each kind gets a job this often, which keeps one worker busy. */
const ARRIVAL_MS = 600;
/** The jobs of each kind that wait before the scale-up and the deploy. */
const BACKLOG = 30;
const PATIENCE = { timeoutMs: 60_000 };

const { mixed } = readOptions({ mixed: flag, record: flag });
if (mixed) {
  const problem = releaseProblem(LAST_RELEASE);
  if (problem !== null) throw new Error(problem);
  buildRelease(LAST_RELEASE);
}

const server = await PostgresServer.start();
const pool = new pg.Pool(server.options);
const cluster = createCluster();
const folder = mkdtempSync(join(tmpdir(), 'chartmesh-workers-'));
const file = join(folder, 'calls');
/** The key of each job, and a promise of whether its creation was acknowledged. */
const jobs = new Map();
let arrivals;
try {
  appendFileSync(file, '');
  await withProcesses(run);
} finally {
  clearInterval(arrivals);
  await cluster.stop();
  await pool.end();
  await server.stop();
  rmSync(folder, { recursive: true });
}

async function run(boot) {
  let booted = 0;
  const start = async () => {
    booted += 1;
    const node = boot(`n${booted}`, NODE);
    const build = mixed && booted % 2 === 0 ? releaseFolder(LAST_RELEASE) : TODAY;
    await node.start(
      { port: await freePort() },
      { postgres: server.options, file, limits: LIMITS, build },
    );
    return node;
  };
  const replace = async (node, end) => {
    await node[end]();
    appendFileSync(file, `${JSON.stringify({ type: 'exit', node: node.name })}\n`);
    workers[workers.indexOf(node)] = await start();
  };
  const workers = [await start()];
  await cluster.start({ nodeName: 'api', port: await freePort(), store: postgresStore(pool) });
  await Promise.all(KINDS.map((name) => entities(cluster, { name }).started));

  arrivals = setInterval(createJobs, ARRIVAL_MS, 1);
  createJobs(BACKLOG);
  workers.push(...(await Promise.all([start(), start()])));
  await until(() => new Set(callsOf('pages').map(({ node }) => node)).size === 3);

  const doomed = create('payouts', { callMs: 3_000 });
  await until(() => runsOf(doomed).length > 0);
  const victim = workers.find(({ name }) => name === runsOf(doomed)[0].node);
  await replace(victim, 'end');

  const blocks = [await runBlock(), await runBlock()];

  createJobs(BACKLOG);
  for (const node of [...workers]) await replace(node, 'leave');
  clearInterval(arrivals);
  const acknowledged = (await Promise.all(jobs.values())).filter(Boolean).length;
  await until(async () => (await endedJobs()).length === jobs.size);
  judge(await endedJobs(), acknowledged, blocks);
}

function judge(ended, acknowledged, [firstBlock, secondBlock]) {
  const called = new Set(notes().flatMap(({ type, key }) => (type === 'end' ? key : [])));
  const done = ended.filter(({ key, halted }) => halted === null && called.has(key));
  // An interrupted `atMostOnce` step halts its job, so that an operator can ask the provider.
  const unknown = ended.filter(
    ({ kind, halted }) => kind === 'payouts' && /interrupted/.test(halted),
  );
  const repeated = (calls) => calls.length - new Set(calls.map(({ key }) => key)).size;
  const [browsers, bank] = [mostAtOnce('browsers'), mostAtOnce('bank')];
  report({
    name: mixed ? 'entities-workers-mixed' : 'entities-workers',
    title: 'Workers keep their bounds through a scale-up, a kill, a blocking step and a deploy',
    seeds: null,
    rows: [
      exactly('acknowledged jobs', jobs.size, acknowledged),
      exactly('lost jobs', 0, jobs.size - done.length - unknown.length),
      exactly('browsers at once on a node', LIMITS.browsers.perNode, browsers.onNode),
      atMost('payouts at once on a node', LIMITS.bank.perNode, bank.onNode),
      atMost('payouts at once in the cluster', LIMITS.bank.concurrency, bank.inCluster),
      exactly('repeated `atMostOnce` calls', 0, repeated(callsOf('payouts'))),
      atLeast('interrupted `atMostOnce` calls, which halt their jobs', 1, unknown.length),
      atMost('runs of the first blocking step', 3, runsOf(firstBlock).length),
      exactly('runs of the second blocking step', 1, runsOf(secondBlock).length),
      unjudged('other repeated calls', repeated([...callsOf('pages'), ...callsOf('sheets')])),
    ],
    notes: [],
  });
}

function create(name, input) {
  const key = `j${jobs.size}`;
  const creation = entities(cluster, { name }).create(
    key,
    { key, callMs: CALL_MS, ...input },
    PATIENCE,
  );
  jobs.set(
    key,
    creation.then(() => true, console.error),
  );
  return key;
}

function createJobs(count) {
  for (let made = 0; made < count; made += 1) for (const name of KINDS) create(name);
}

async function runBlock() {
  const key = create('sheets', { blockMs: BLOCK_MS });
  await until(async () => (await endedJobs()).some((job) => job.key === key));
  return key;
}

async function endedJobs() {
  const ended = "halted is not null or state::text like '%done%'";
  return (await pool.query(`select kind, key, halted from chartmesh_entity where ${ended}`)).rows;
}

function notes() {
  const lines = readFileSync(file, 'utf8').split('\n');
  return lines.slice(0, -1).map((line) => JSON.parse(line));
}

function callsOf(kind) {
  return notes().filter((note) => note.type === 'start' && note.kind === kind);
}

function runsOf(key) {
  return notes().filter((note) => note.type === 'start' && note.key === key);
}

function mostAtOnce(name) {
  const open = new Map();
  const most = { onNode: 0, inCluster: 0 };
  for (const { type, node, limit } of notes()) {
    if (type === 'exit') open.delete(node);
    if (limit !== name) continue;
    open.set(node, (open.get(node) ?? 0) + (type === 'start' ? 1 : -1));
    const total = [...open.values()].reduce((sum, count) => sum + count);
    most.onNode = Math.max(most.onNode, open.get(node));
    most.inCluster = Math.max(most.inCluster, total);
  }
  return most;
}

/**
 * Polls until the condition holds. It does not throw on a timeout, since the report then shows what
 * is missing.
 */
async function until(condition) {
  const deadline = timeNow() + PATIENCE.timeoutMs;
  while (timeNow() < deadline && !(await condition())) await pause(250);
}
