// Runs random busy applications on this build and on the last release side by side, and fails if
// one of them gets worse. README.md explains the options and the rules.
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { npmCommand } from '../../harness/npm-command.mjs';
import { flag, range, readOptions, refuse, text, whole } from '../../harness/options.mjs';
import { buildRelease, LAST_RELEASE, releaseFolder } from '../../harness/release.mjs';
import { report } from '../../harness/report.mjs';
import { versionSeeds } from '../../harness/version-seeds.mjs';
import { casesOf, keep, keptCases } from './cases.mjs';
import { Pool } from './pool.mjs';
import { hasVerdict, isStarved, summaryOf } from './summary.mjs';
import { tryPlan } from './trial.mjs';
import { describeFinding, describeMeasures, describePlan } from './words.mjs';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const DEFAULT_COUNT = 200;
const CASES_PER_CORE = 2.5;
/** Cases that begin together would all load their builds, and send their bursts, at one moment. */
const STAGGER_MS = 2_500;

const kept = keptCases();
const isBuild = (name) =>
  name === LAST_RELEASE || (name !== '' && existsSync(join(name, 'dist/index.js')));
const isKept = (name) => kept.some((each) => each.name === name);
const listOf = (fallback, says, isGood) =>
  text(fallback, `a list with commas, of ${says}`, (given) => given.split(',').every(isGood));
const BUILD = `${LAST_RELEASE} or the folder of a built checkout`;
const values = readOptions({
  seeds: range(undefined),
  count: whole(undefined, { max: 10_000 }),
  kept: listOf(undefined, 'names in kept/, or all', (name) => name === 'all' || isKept(name)),
  subject: text(undefined, BUILD, isBuild),
  beside: listOf(LAST_RELEASE, BUILD, isBuild),
  parallel: whole(Math.min(16, Math.floor(CASES_PER_CORE * availableParallelism())), { max: 64 }),
  keep: text(
    undefined,
    'a new name in kebab-case',
    (name) => /^[a-z\d-]+$/.test(name) && !isKept(name),
  ),
  verbose: flag,
  record: flag,
});

if (values.keep !== undefined) {
  if (values.seeds === undefined || values.seeds[0] !== values.seeds[1])
    refuse('--keep needs --seeds with one seed');
  keep(values.keep, values.seeds[0]);
  process.exit();
}
if (values.seeds && values.count) refuse('pass either --seeds or --count');
if (!existsSync('/proc/self/schedstat'))
  refuse('this campaign needs Linux, which reports how long a process has waited for the CPU');

const isDefault = !(values.seeds || values.count || values.kept);
const count = isDefault ? DEFAULT_COUNT : values.count;
const seedRange = values.seeds ?? (count ? versionSeeds(count) : null);
const keptNames = isDefault ? ['all'] : (values.kept?.split(',') ?? []);
const selected = kept.filter(({ name }) => keptNames.includes('all') || keptNames.includes(name));
const cases = casesOf(seedRange ? numbersIn(seedRange) : [], selected, kept);

const bench = {
  subject: values.subject ? built(values.subject) : { name: 'this build', folder: ROOT },
  olds: [...new Set(values.beside.split(','))].map(built),
  pool: new Pool(),
  // SQLite blocks its process until a write is on the disk, whose speed would add noise.
  scratch: mkdtempSync(join(existsSync('/dev/shm') ? '/dev/shm' : tmpdir(), 'chartmesh-releases-')),
};
process.on('exit', () => {
  bench.pool.close();
  rmSync(bench.scratch, { recursive: true, force: true, maxRetries: 3 });
});
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130));

const results = new Map();
await playAll(cases, values.parallel);
const starved = cases.filter((each) => isStarved(results.get(each)));
if (starved.length > 0 && values.parallel > 1) {
  console.log(
    `\nRepeating the ${starved.length} cases that were short of CPU time, fewer at once.`,
  );
  await playAll(starved, Math.floor(values.parallel / 2));
}
bench.pool.close();
report({
  name: 'releases',
  title: `No busy application is worse on ${bench.subject.name} than on ${bench.olds.map(({ name }) => name).join(' or ')}`,
  seeds: seedRange?.join('..') ?? null,
  ...summaryOf(cases.map((each) => results.get(each))),
});

function numbersIn([first, last]) {
  return Array.from({ length: last - first + 1 }, (_, index) => first + index);
}

function built(name) {
  if (name !== LAST_RELEASE) return { name, folder: resolve(name) };
  buildRelease(name);
  return { name, folder: releaseFolder(name) };
}

async function playAll(some, parallel) {
  const waiting = [...some];
  const lane = async (_, index) => {
    await wait(index * STAGGER_MS);
    while (waiting.length > 0) {
      const each = waiting.shift();
      const result = await tryPlan(each, bench).catch((error) => ({ error: error.message }));
      results.set(each, { ...result, name: each.name });
      console.log(linesOf(each, result).join('\n  '));
    }
  };
  await Promise.all(Array.from({ length: Math.min(parallel, some.length) }, lane));
}

function linesOf({ name, plan, options }, result) {
  const builds = `${values.subject ? `--subject ${values.subject} ` : ''}--beside ${values.beside}`;
  const repeat = `Repeat it with: ${npmCommand(process.argv).own} ${options} ${builds} --verbose`;
  const title = `${name} (${plan.theme})`;
  if (result.error)
    return [`${title}: COULD NOT RUN: ${result.error}`, ...describePlan(plan), repeat];
  const { findings, sides, cpuWait, errors } = result;
  const verdict = ['regression', 'trade', 'exception', 'unconfirmed'].find((each) =>
    hasVerdict(result, each),
  );
  const runs = Math.max(...sides.map((side) => side.runs.length));
  const shortage = isStarved(result) ? ', SHORT OF CPU TIME' : '';
  const circumstances = `runs: ${runs}, waited for the CPU: ${Math.round(100 * cpuWait)} %`;
  const headline = `${title}: ${verdict?.toUpperCase() ?? 'not worse'}${shortage} (${circumstances})`;
  if (verdict === undefined && !values.verbose) return [headline, ...errors];
  const measures = values.verbose ? describeMeasures(sides) : [];
  return [
    headline,
    ...describePlan(plan),
    ...findings.map(describeFinding),
    ...measures,
    ...errors,
    repeat,
  ];
}
