// Jobs under a limit on several workers. Each part fails if a job runs twice.
//   node bench/workers/run.mjs [--only PART] [--seeds N] [--jobs N] [--rounds 5]
// In virtual time:
//   waits    waits under `perNode`, beside an ideal shared queue
//   crowd    the rate of 20 workers, beside the ideal rate
// With processes and PostgreSQL:
//   rates    the rate, CPU time and memory of one and three workers, beside the last release
//   release  the rate of three workers with one kind and with ten, beside the last release
//   slots    the use of ten slots with a distant database, beside the last release
//   ceiling  the rate under limits that write their row for each job
//   cpu      the CPU time under `perNode`, beside `concurrency`
//   join     two workers join during a backlog
import { readOptions, text, whole } from '../../harness/options.mjs';
import { judged, showGoals } from '../support/goals.mjs';
import { machine } from '../support/machine.mjs';
import { ofRelease } from '../support/release.mjs';
import { median } from '../support/rounds.mjs';
import { drainOnCrowd, NODES, SLOTS } from './crowd.mjs';
import { inTurns, sum, whileJoining } from './drain.mjs';
import { backlogMs, meanWaitMs } from './simulated.mjs';

const PARTS = { waits, crowd, rates, release, slots, ceiling, cpu, join };
const TEN = { concurrency: 10 };
/** The heap limits for a container of 512 MiB. */
const SMALL_HEAP = '--max-old-space-size=256 --max-semi-space-size=1';

const options = readOptions({
  only: text(undefined, Object.keys(PARTS).join(', '), (name) => Object.hasOwn(PARTS, name)),
  seeds: whole(undefined),
  jobs: whole(undefined),
  rounds: whole(5),
});
const { only, rounds } = options;
const rangeOf = (ratios) => ({ from: Math.min(...ratios), to: Math.max(...ratios) });
for (const part of only ? [only] : Object.keys(PARTS)) showGoals(await PARTS[part](options));

async function waits({ seeds = 10 }) {
  const goals = [];
  for (const [what, play, atMost] of [
    ['mean wait at 70 % load', meanWaitMs, 1.3],
    ['backlog on unequal workers', backlogMs, 1.1],
  ]) {
    const all = [];
    for (let seed = 1; seed <= seeds; seed += 1) all.push(await play(seed));
    const mean = (name) => Math.round(sum(all.map((each) => each[name])) / seeds);
    console.log(`${what}: ${mean('measured')} ms, ideally ${mean('ideal')} ms`);
    const range = rangeOf(all.map(({ measured, ideal }) => measured / ideal));
    const found = { measured: mean('measured') / mean('ideal'), ...range };
    goals.push(judged(`${what} / ideal queue`, found, { atMost, isCount: true }));
  }
  return goals;
}

async function crowd({ seeds = 3 }) {
  const goals = [];
  for (const limit of [{ concurrency: NODES * SLOTS }, { perNode: SLOTS }]) {
    const all = [];
    for (let seed = 1; seed <= seeds; seed += 1) all.push(await drainOnCrowd(seed, limit));
    console.table(all);
    const says = `${NODES} workers under ${JSON.stringify(limit)} / ideal rate`;
    goals.push(
      judged(says, summaryOf(all.map(({ share }) => share)), { atLeast: 0.9, isCount: true }),
    );
  }
  return goals;
}

async function rates({ jobs = 1_500 }) {
  const one = { name: 'one', workers: 1, kind: TEN };
  const three = { name: 'three', workers: 3, kind: TEN };
  const small = { ...one, name: 'one, small heap', flags: SMALL_HEAP };
  const compare = await measure([...withRelease(one), ...withRelease(three), small], jobs);
  return [
    compare('jobsPerS', 'three', 'three of the release', { atLeast: 0.9, ofRelease: true }),
    compare('jobsPerS', 'three', 'one', { atLeast: 1 }),
    compare('cpuMs', 'three', 'three of the release', { atMost: 1.1, ofRelease: true }),
    compare('jobsPerS', 'one', 'one of the release', { atLeast: 0.9, ofRelease: true }),
    compare('peakRssMib', 'one', 'one of the release', { atMost: 1.1, ofRelease: true }),
  ].flat();
}

async function release({ jobs = 3_000 }) {
  const goals = [];
  // Each pair has its own processes and server, so that the other's idle nodes take no CPU time.
  for (const [name, kinds] of Object.entries({ 'one kind': 1, 'ten kinds': 10 })) {
    const variants = withRelease({ name, workers: 3, kind: TEN, kinds });
    const compare = comparing(variants, await inFreshProcesses(variants, jobs));
    goals.push(
      ...compare('jobsPerS', name, `${name} of the release`, { atLeast: 0.95, ofRelease: true }),
    );
  }
  return goals;
}

async function slots({ jobs = 600 }) {
  const three = { name: 'three', workers: 3, kind: { ...TEN, jobMs: 20 }, isDistant: true };
  const compare = await measure(withRelease(three), jobs);
  return compare('busySlots', 'three', 'three of the release', { atLeast: 0.9, ofRelease: true });
}

async function ceiling({ jobs = 600 }) {
  const rate = { count: 100_000, perMs: 1_000 };
  const variants = [
    { name: 'groups', workers: 3, kind: { ...TEN, hasGroups: true } },
    { name: 'rate', workers: 3, kind: { ...TEN, rate } },
  ];
  await measure(variants, jobs);
  return [];
}

async function cpu({ jobs = 1_000 }) {
  const variants = [
    { name: 'perNode', workers: 3, kind: { perNode: 10 } },
    { name: 'concurrency', workers: 3, kind: { concurrency: 30 } },
  ];
  return (await measure(variants, jobs))('cpuMs', 'perNode', 'concurrency', { atMost: 1 });
}

async function join({ jobs = 10_000 }) {
  const goals = [];
  for (const kind of [TEN, { perNode: 10 }]) {
    const says = `workers that ran ${jobs} jobs once under ${JSON.stringify(kind)}`;
    goals.push(judged(says, { measured: await whileJoining(kind, jobs) }, { atLeast: 3 }));
  }
  return goals;
}

function withRelease(variant) {
  const name = `${variant.name} of the release`;
  return [variant, ...ofRelease([{ ...variant, name }])];
}

function summaryOf(values) {
  return { measured: median(values), ...rangeOf(values) };
}

async function measure(variants, jobs) {
  return comparing(variants, await inTurns(variants, { rounds, jobs }));
}

/**
 * Starts new workers for each round, which then drain two backlogs, one in each order of the
 * variants. A small difference needs that, because one set of processes may stay a little faster or
 * slower than another for as long as it runs.
 */
async function inFreshProcesses(variants, jobs) {
  const rows = [];
  for (let round = 0; round < rounds; round += 1) {
    const ordered = round % 2 === 0 ? variants : variants.toReversed();
    rows.push(...(await inTurns(ordered, { rounds: 2, jobs })));
  }
  return rows;
}

/** Prints the medians, and returns a function that judges the ratio of two variants, if both ran. */
function comparing(variants, rows) {
  const medians = {};
  for (const { name } of variants) {
    medians[name] = {};
    for (const figure of Object.keys(rows[0][name]))
      medians[name][figure] = Number(median(rows.map((row) => row[name][figure])).toPrecision(3));
  }
  console.table(medians);
  console.log(JSON.stringify(machine()));
  return (figure, name, base, goal) => {
    if (!(base in medians)) return [];
    const ratios = rows.map((row) => row[name][figure] / row[base][figure]);
    return [judged(`${figure}, ${name} / ${base}`, summaryOf(ratios), goal)];
  };
}
