// Measures whole workflows beside Restate, DBOS and Graphile Worker. An order is created, runs
// three steps, and its caller awaits the result. The CPU time and memory of servers need Linux.
//   node bench/workflows/run.mjs [--rounds 5] [--ms 2000] [--seconds 60] [--only rates]
//     [--beside Restate,DBOS] [--partitions 1]

import { readOptions, text, whole } from '../../harness/options.mjs';
import { measureFeedCost } from '../durable/costs.mjs';
import { ratioOf } from '../durable/rates.mjs';
import { onServer } from '../durable/server.mjs';
import { judged, showGoals } from '../support/goals.mjs';
import { machine } from '../support/machine.mjs';
import { short } from '../support/rounds.mjs';
import { besideRelease } from './beside-release.mjs';
import { contestants, measureMemory, measureWorkflows } from './contestants.mjs';
import { measureJobs } from './jobs.mjs';
import { RIVALS } from './rivals.mjs';

const CALLERS = [1, 100];
const RIVAL_NAMES = RIVALS.map(({ name }) => name);
const RATE_GOALS = [
  { callers: 100, base: 'Restate', atLeast: 1.5 },
  { callers: 100, base: 'DBOS', atLeast: 4 },
  { callers: 100, base: 'Graphile Worker', atLeast: 1 },
  { callers: 1, base: 'Restate', atLeast: 1 },
  { callers: 1, base: 'DBOS', atLeast: 1.5 },
  { callers: 1, base: 'Graphile Worker', atLeast: 1 },
];
const MAX_FEED_RATIO = 2.5;
const MAX_BATCH_RATIO = 2;
const PARTS = {
  rates,
  memory,
  jobs: () => measureJobs({ rounds, ms }),
  feed: () => feedCost('a feed', ['feed', 'feed-insert'], MAX_FEED_RATIO),
  batch: () => feedCost('a batch handler that inserts a row', ['feed-batch'], MAX_BATCH_RATIO),
  release,
};

const { rounds, ms, seconds, only, ...values } = readOptions({
  rounds: whole(5, { max: 100 }),
  ms: whole(2_000, { min: 50, max: 60_000 }),
  /** How long a program runs at full rate before its memory is read. */
  seconds: whole(60, { max: 100 }),
  beside: text(RIVAL_NAMES.join(), `some of ${RIVAL_NAMES.join()}`, (list) =>
    list.split(',').every((name) => RIVAL_NAMES.includes(name)),
  ),
  /** The partitions of Restate. Its own default is 24. */
  partitions: whole(1, { max: 128 }),
  only: text(undefined, Object.keys(PARTS).join(', '), (part) => Object.hasOwn(PARTS, part)),
});

const goals = [];
for (const part of only ? [only] : Object.keys(PARTS)) goals.push(...(await PARTS[part]()));
console.log(JSON.stringify(machine()));
showGoals(goals);

function programs() {
  return contestants(values.beside.split(','), values.partitions);
}

/** The CPU time of an order. Each column is a median of its own, so the sum can differ slightly. */
function cpuColumns({ cpuUs, serverCpuUs, totalCpuUs }) {
  const inMs = (us) => (us / 1_000).toFixed(2);
  return { 'cpu ms': inMs(totalCpuUs), 'in Node.js': inMs(cpuUs), 'in server': inMs(serverCpuUs) };
}

async function rates() {
  const rows = await measureWorkflows(programs(), { callers: CALLERS, rounds, ms });
  console.table(
    rows.map((row) => ({
      callers: row.callers,
      program: row.program,
      'orders/s': short(row.perSecond),
      'p50 ms': row.p50Ms.toFixed(1),
      ...cpuColumns(row),
    })),
  );
  return RATE_GOALS.flatMap(({ callers, base, ...bounds }) => {
    const ratio = ratioOf(rows, 'perSecond', callers, 'chartmesh', base);
    return ratio === null
      ? []
      : [judged(`orders/s of ${callers} callers / ${base}`, ratio, bounds)];
  });
}

/**
 * Each program runs alone in a new process, so that no earlier run counts. The RSS has no goal,
 * since it mainly shows how far V8 lets the heap grow between collections.
 */
async function memory() {
  const inMiB = (bytes) => Math.round(bytes / 2 ** 20);
  const rows = [];
  for (const program of programs()) {
    const found = await measureMemory(program, Math.max(...CALLERS), seconds);
    rows.push({
      program: program.name,
      'orders/s': short(found.perSecond),
      ...cpuColumns(found),
      'live heap MiB': inMiB(found.liveBytes),
      'RSS MiB': inMiB(found.rssBytes),
      'server PSS MiB': inMiB(found.serverBytes),
    });
  }
  console.table(rows);
  return [];
}

async function feedCost(what, feeds, atMost) {
  const { rows, ratio } = await onServer((server) =>
    measureFeedCost({ server, rounds, ms, feeds }),
  );
  console.table(
    rows.map(({ program, perSecond, cpuUs }) => ({
      program,
      'events/s': short(perSecond),
      'cpu us': short(cpuUs),
    })),
  );
  return [judged(`time of an event with ${what} / without`, ratio, { atMost })];
}

function release() {
  return besideRelease({ rounds, ms, seconds });
}
