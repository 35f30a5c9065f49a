// Plays random applications in simulated clusters, and judges them by the promises of the manual.
// campaigns/README.md explains the options. Read plan/features.mjs first, and then play.mjs.
//
//   npm run campaign -- swarm [--seeds 1..1000] [--workers N] [--package FOLDER] [--record]
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { exactly, unjudged } from '../../harness/goals.mjs';
import {
  flag,
  range,
  readOptions,
  refusePartialRecord,
  refuseTogether,
  text,
  whole,
} from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';
import { describeRanges, playedRows, rangesOf } from '../seeds.mjs';
import { groupBy, total } from './lists.mjs';
import { loadPackage } from './package.mjs';
import { FEATURES, GENTLE, HARSH, PARTS, STALL, without } from './plan/features.mjs';
import { planFor } from './plan/plan.mjs';
import { play } from './play.mjs';
import { playSeeds } from './seeds.mjs';
import { shrink } from './shrink.mjs';

const FAULTS = [...GENTLE, ...HARSH, STALL];
/** Parts and bursts determine the rest of a plan, so they cannot be removed from it. */
const REMOVABLE = [...FEATURES, ...FAULTS].filter(
  (name) => ![...PARTS, 'burst', 'flood'].includes(name),
);

const options = readOptions({
  seeds: range(undefined),
  workers: whole(Math.min(availableParallelism(), 64), { max: 64 }),
  package: text(undefined, 'the folder of a built chartmesh', (folder) =>
    existsSync(join(folder, 'dist/durable/index.js')),
  ),
  without: text(undefined, `some of ${REMOVABLE}`, (names) =>
    names.split(',').every((name) => REMOVABLE.includes(name)),
  ),
  scale: whole(1, { max: 100 }),
  plan: text(undefined, 'the file of a plan', existsSync),
  trace: flag,
  shrink: text(undefined, 'a file to write, in an existing folder', (file) =>
    existsSync(dirname(file)),
  ),
  runs: whole(80),
  record: flag,
});
refuseTogether('seeds', 'plan');
refusePartialRecord();
const folder = options.package ?? fileURLToPath(new URL('../..', import.meta.url));
const shape = { omitted: options.without?.split(',') ?? [], scale: options.scale };
await (options.plan || options.trace || options.shrink ? examine() : sweep());

async function sweep() {
  const results = [];
  const seen = (result) => {
    results.push(result);
    print(result);
    return true;
  };
  const ranges = rangesOf('swarm', options.seeds);
  for (const seeds of ranges) await playSeeds(seeds, { folder, shape }, seen, options.workers);
  const sum = (name) => total(results, ({ counts }) => counts[name] ?? 0);
  const counted = new Set([
    ...FEATURES.map((name) => `plans with: ${name}`),
    ...FAULTS.map((name) => `faults: ${name}`),
    ...results.flatMap(({ counts }) => Object.keys(counts)).sort(),
  ]);
  const broken = groupBy(
    results.flatMap(({ findings }) => findings),
    ([rule]) => rule,
  );
  report({
    name: 'swarm',
    title: 'Random applications and faults, judged by the promises of the manual',
    seeds: describeRanges(ranges),
    rows: [
      ...playedRows(
        ranges,
        results.map(({ seed }) => seed),
      ),
      exactly(
        'applications that broke a rule',
        0,
        results.filter(({ findings }) => findings.length > 0).length,
      ),
      ...[...broken].map(([rule, { length }]) => exactly(rule, 0, length)),
      unjudged(
        'injected faults',
        total(FAULTS, (name) => sum(`faults: ${name}`)),
      ),
    ],
    notes: [...groupBy([...counted], (name) => name.split(': ')[0])].map(
      ([subject, names]) =>
        `${subject}: ${names.map((name) => `${name.split(': ')[1]} ${sum(name)}`).join('; ')}`,
    ),
  });
}

/** Plays the plan of the file, or else that of the first seed, in this process. */
async function examine() {
  const chartmesh = await loadPackage(folder);
  const plan = options.plan
    ? without(JSON.parse(readFileSync(options.plan, 'utf8')), [
        ...chartmesh.lacks,
        ...shape.omitted,
      ])
    : planFor(chartmesh, options.seeds?.[0] ?? 1, shape);
  if (options.trace) console.log(JSON.stringify(plan));
  const result = await play(chartmesh, plan, options.trace && console.log);
  print(result);
  if (result.findings.length === 0) return;
  process.exitCode = 1;
  if (!options.shrink) return;
  const [[rule]] = result.findings;
  const fails = async (smaller) => new Map((await play(chartmesh, smaller)).findings).has(rule);
  writeFileSync(
    options.shrink,
    `${JSON.stringify(await shrink(plan, fails, options.runs), null, 2)}\n`,
  );
  console.log(`${options.shrink} has a plan in which ${rule}`);
}

function print({ seed, findings }) {
  if (findings.length === 0) console.log(`seed ${seed}: passed`);
  for (const [rule, detail] of findings)
    console.log(`seed ${seed}: ${rule}: ${detail.replace(/\s+/g, ' ').slice(0, 600)}`);
}
