// Measures a backlog of jobs, and of a queue's items, beside BullMQ, pg-boss, Graphile Worker and the last release.
// It needs Linux, PostgreSQL and, for BullMQ on Redis, the program redis-server.
//   node bench/queues/run.mjs [--rounds 3] [--only drain] [--jobs 2000,20000] [--workers 1,3] [--alone]
//     [--size 10000] [--small-heap]
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { flag, readOptions, text, whole } from '../../harness/options.mjs';
import { Packages } from '../../harness/packages.mjs';
import { LAST_RELEASE } from '../../harness/release.mjs';
import { judged, showGoals } from '../support/goals.mjs';
import { machine } from '../support/machine.mjs';
import { ofRelease, TODAYS_DIST } from '../support/release.mjs';
import { median } from '../support/rounds.mjs';
import { LOADS } from './loads.mjs';
import { measure } from './measure.mjs';

const PACKAGES = ['bullmq@6.9.14', 'ioredis@6.2.0', 'pg-boss@12.45.0', 'graphile-worker@0.18.1'];
const OWN = {
  name: 'chartmesh',
  system: 'chartmesh',
  dist: TODAYS_DIST,
};
const QUEUE = { ...OWN, name: 'queue, 200 keys', system: 'queue', keys: 200 };
const ON_REDIS = 'BullMQ on Redis';
const RIVALS = [
  { name: 'BullMQ on PostgreSQL', system: 'bullmq' },
  { name: ON_REDIS, system: 'bullmq', isOnRedis: true },
  { name: 'pg-boss', system: 'pgBoss' },
  { name: 'Graphile Worker', system: 'graphile' },
];
const PARTS = { drain, use, posted, heap, loads, backlog, items, neighbours, growth };
const SMALL_HEAP = ['--max-semi-space-size=16', '--max-old-space-size=512'];

const values = readOptions({
  rounds: whole(3, { max: 100 }),
  jobs: text('2000,20000', 'a list of numbers', (list) => /^[1-9]\d+(,[1-9]\d+)*$/.test(list)),
  workers: text('1,3', 'a list of numbers from 1 to 9', (list) => /^[1-9](,[1-9])*$/.test(list)),
  only: text(undefined, Object.keys(PARTS).join(', '), (part) => Object.hasOwn(PARTS, part)),
  /** Leaves out the rivals. */
  alone: flag,
  /** The number of jobs in the parts `loads` and `backlog`. */
  size: whole(10_000, { min: 10 }),
  /** Limits the heap of every system's workers. */
  'small-heap': flag,
});

const goals = [];
for (const part of values.only ? [values.only] : Object.keys(PARTS))
  goals.push(...(await PARTS[part]()));
console.log(JSON.stringify(machine()));
showGoals(goals);

function rivals() {
  if (values.alone) return [];
  const packages = new Packages(fileURLToPath(new URL('../../.tmp/queue-rivals', import.meta.url)));
  const problem = packages.has(...PACKAGES) ? null : packages.install(...PACKAGES);
  const hasRedis = spawnSync('redis-server', ['--version']).status === 0;
  return RIVALS.flatMap((rival) => {
    const obstacle = problem ?? (rival.isOnRedis && !hasRedis && 'redis-server is not installed');
    if (obstacle) console.log(`${rival.name}: skipped: ${obstacle}`);
    return obstacle ? [] : { ...rival, importer: packages.importer() };
  });
}

function release() {
  return ofRelease([{ ...OWN, name: LAST_RELEASE }]);
}

/** Runs the systems in turns. Prints and returns the medians of these figures, by system. */
async function compare(title, systems, options, figures) {
  const flags = values['small-heap'] ? SMALL_HEAP : [];
  const results = systems.map(() => []);
  for (let round = 0; round < values.rounds; round += 1) {
    for (const [index, system] of systems.entries())
      results[index].push(await measure({ ...system, ...options, flags }));
  }
  const mediansOf = (rounds) =>
    Object.fromEntries(
      figures.map((name) => [
        name,
        Number(median(rounds.map((each) => each[name])).toPrecision(3)),
      ]),
    );
  const rows = Object.fromEntries(
    systems.map(({ name }, index) => [name, mediansOf(results[index])]),
  );
  console.log(title);
  console.table(rows);
  return rows;
}

function ratioGoals(says, rows, figure, base, bounds) {
  if (!rows[base]) return [];
  return [
    judged(`${says} / ${base}`, { measured: rows.chartmesh[figure] / rows[base][figure] }, bounds),
  ];
}

async function drain() {
  const systems = [OWN, ...rivals()];
  const found = [];
  for (const jobs of values.jobs.split(',').map(Number)) {
    for (const workers of values.workers.split(',').map(Number)) {
      const title = `${jobs} empty jobs, workers: ${workers}`;
      const rows = await compare(title, systems, { jobs, workers }, [
        'perSecond',
        'cpuMs',
        'rssMiB',
      ]);
      if (workers > 1) continue;
      found.push(
        ...ratioGoals(`rate of ${jobs} jobs`, rows, 'perSecond', RIVALS[0].name, { atLeast: 1 }),
      );
    }
  }
  return found;
}

/** `workerMs` is `cpuMs` without the server. */
function besideRelease(workload) {
  const title = `${values.size} ${workload}`;
  const options = { jobs: values.size, workload };
  const figures = ['perSecond', 'cpuMs', 'workerMs', 'rssMiB'];
  return compare(title, [OWN, ...release()], options, figures);
}

async function loads() {
  const found = [];
  const bounds = { atMost: 1.1, ofRelease: true };
  for (const workload of Object.keys(LOADS)) {
    const rows = await besideRelease(workload);
    found.push(...ratioGoals(`CPU time of ${workload}`, rows, 'cpuMs', LAST_RELEASE, bounds));
  }
  return found;
}

async function backlog() {
  const small = { ...OWN, name: `${values.size} jobs`, jobs: values.size };
  const large = { ...OWN, jobs: 10 * values.size };
  const title = `a backlog of ${large.jobs} jobs`;
  const rows = await compare(title, [large, small], { isHeld: true }, ['cpuMs', 'rssMiB']);
  return ratioGoals(`CPU time of a job in ${title}`, rows, 'cpuMs', small.name, { atMost: 1.1 });
}

async function use() {
  const options = { jobs: 1_000, jobMs: 20, delayMs: 2, isHeld: true };
  const rows = await compare('jobs of 20 ms, 2 ms from the server', [OWN, ...rivals()], options, [
    'use',
  ]);
  return ratioGoals('use of a limit of ten', rows, 'use', ON_REDIS, { atLeast: 0.9 });
}

async function posted() {
  const figures = ['perSecond', 'statements', 'cpuMs', 'rssMiB'];
  const rows = await compare(
    '10,000 posted jobs',
    [OWN, ...release()],
    { jobs: 10_000, isPosted: true },
    figures,
  );
  const bounds = { atMost: 1.1, ofRelease: true };
  return Object.entries({
    statements: 'statements of a posted job',
    cpuMs: 'its CPU time in worker and server',
    rssMiB: 'peak RSS of the worker',
  }).flatMap(([figure, says]) => ratioGoals(says, rows, figure, LAST_RELEASE, bounds));
}

async function heap() {
  const options = { jobs: 20_000, isHeld: true, weighsHeap: true };
  const rows = await compare('20,000 waiting jobs', [OWN], options, ['heapKb']);
  return [
    judged('kB of heap for a waiting job', { measured: rows.chartmesh.heapKb }, { atMost: 5 }),
  ];
}

async function items() {
  const own = [
    QUEUE,
    { ...QUEUE, name: 'queue, no key', keys: 0 },
    { ...QUEUE, name: 'queue, batch: 100', batch: 100 },
  ];
  const figures = ['perSecond', 'cpuMs', 'workerMs', 'rssMiB'];
  const rows = await compare(
    '20,000 empty items',
    [...own, ...rivals()],
    { jobs: 20_000 },
    figures,
  );
  return own.flatMap(({ name, batch }) => {
    const [rival, atLeast] = batch ? ['pg-boss', 1] : [ON_REDIS, 2];
    const chartmesh = rows[name];
    return [
      ...ratioGoals(`rate of ${name}`, { ...rows, chartmesh }, 'perSecond', rival, { atLeast }),
      judged(`MiB of ${name}`, { measured: chartmesh.rssMiB }, { atMost: 220 }),
    ];
  });
}

async function neighbours() {
  const burst = { ...QUEUE, name: 'queue', keys: 1, jobs: 20_200, hasNeighbours: true };
  const { queue } = await compare("200 keys beside one key's burst", [burst], {}, ['p95WaitMs']);
  return [judged('their wait at p95, in ms', { measured: queue.p95WaitMs }, { atMost: 200 })];
}

/** Compares the CPU time of ten times the items, and of ten times the keys with 100 items each. */
async function growth() {
  const sizes = [
    { ...QUEUE, jobs: 20_000 },
    { ...QUEUE, name: 'ten times the items', jobs: 200_000 },
    { ...QUEUE, name: 'ten times the keys', jobs: 200_000, keys: 2_000 },
  ];
  const rows = await compare('larger queues', sizes, {}, ['perSecond', 'cpuMs', 'rssMiB']);
  return sizes.slice(1).map(({ name }) => {
    const measured = (10 * rows[name].cpuMs) / rows[QUEUE.name].cpuMs;
    return judged(`CPU time of ${name}`, { measured }, { atMost: 12 });
  });
}
