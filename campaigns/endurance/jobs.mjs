// Runs overlapping jobs on PostgreSQL, of which some fail, time out, halt or are cancelled. The live
// heap of the node must stay flat:
//   npm run campaign -- endurance-jobs [--count 50000] [--release] [--record]
// `--release` runs the last release in place of this build.
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { fileURLToPath, pathToFileURL } from 'node:url';
import pg from 'pg';
import { freePort } from '../../harness/free-port.mjs';
import { atMost, exactly, unjudged } from '../../harness/goals.mjs';
import { flag, readOptions, whole } from '../../harness/options.mjs';
import { PostgresServer } from '../../harness/postgres-server.mjs';
import { buildRelease, LAST_RELEASE, releaseFolder } from '../../harness/release.mjs';
import { report } from '../../harness/report.mjs';
import { lastShare, slope } from '../../harness/slope.mjs';

const { count, release } = readOptions({
  count: whole(50_000, { min: 1_000 }),
  release: flag,
  record: flag,
});
const CALLERS = 200;
const SAMPLES = 50;
/**
 * Only the second half of the samples is judged, because the bounded caches fill during the first
 * half.
 */
const JUDGED_SHARE = 0.5;
/** The jobs in flight make a sample vary by about a megabyte. One kept job takes over 10 kB. */
const MAX_BYTES_PER_JOB = 100;
const PATIENT = { timeoutMs: 120_000 };
/** One job in a hundred has each of these faults, and must end as given. */
const ENDS = { retry: 'done', timeout: 'done', halt: 'halted', cancel: 'cancelled' };

if (release) buildRelease(LAST_RELEASE);
const root = release
  ? releaseFolder(LAST_RELEASE)
  : fileURLToPath(new URL('../..', import.meta.url));
const load = (file) => import(pathToFileURL(join(root, 'dist', file)).href);
const { Cluster } = await load('index.js');
const { defineKind, entities, postgresStore } = await load('durable/index.js');
const { sequence } = await load('machine.js');

async function work({ input: { fault }, attempt, signal }) {
  if (fault === 'halt' || (fault === 'retry' && attempt === 1)) throw new Error('unavailable');
  await wait(fault === 'timeout' && attempt === 1 ? 60_000 : 1, null, { signal });
}

const machine = sequence()
  .step('work', work, { concurrency: 50, retries: 3, timeoutMs: 1_000, minDelayMs: 10 })
  .sleep('rest', ({ fault }) => (fault === 'cancel' ? 3_600_000 : 0))
  .done();

const server = await PostgresServer.start();
const pool = new pg.Pool(server.options);
const samples = [];
/** An application's error tracker may keep errors for longer than the node does. */
const firstEvents = [];
let next = 0;
let wrong = 0;
try {
  const address = { host: '127.0.0.1', port: await freePort() };
  await Cluster.start({ ...address, store: postgresStore(pool), leaseMs: 60_000, logger: false });
  Cluster.events$.subscribe((event) => firstEvents.length < 100 && firstEvents.push(event));
  // `idleMs` is lowered, because by default halted jobs stay in memory for a minute, which is most
  // of the run.
  const jobs = entities(Cluster, defineKind({ name: 'jobs', machine, idleMs: 5_000 }));
  await Promise.all(Array.from({ length: CALLERS }, () => runJobs(jobs)));
} finally {
  await Cluster.stop();
  await pool.end();
  await server.stop();
}

const growth = slope(lastShare(samples, JUDGED_SHARE));
report({
  name: 'endurance-jobs',
  title: 'Overlapping jobs with faults',
  seeds: null,
  rows: [
    exactly('jobs with a wrong end', 0, wrong),
    atMost('growth of the heap per job', MAX_BYTES_PER_JOB, growth, 'bytes'),
    unjudged('last live heap', samples.at(-1).y / 2 ** 20, 'MiB'),
  ],
  notes: [
    `${count.toLocaleString('en')} jobs of ${CALLERS} callers. Of each 100, one fails once, one times out once, one halts and one is cancelled.`,
  ],
});

async function runJobs(jobs) {
  for (let index = next++; index < count; index = next++) {
    // The sample is taken under load, because a pause would end a chain of overlapping jobs.
    if (index % Math.floor(count / SAMPLES) === 0) {
      globalThis.gc();
      samples.push({ x: index, y: process.memoryUsage().heapUsed });
    }
    const fault = Object.keys(ENDS)[index % 100];
    const job = await jobs.create(`job-${index}`, { fault }, PATIENT);
    if (fault === 'cancel') await job.ask({ type: 'cancel' }, PATIENT);
    const end = await job.result(PATIENT).then(
      ({ outcome }) => outcome,
      ({ reason }) => reason,
    );
    if (end !== (ENDS[fault] ?? 'done')) wrong += 1;
  }
}
