// Checks that the simulation finds faults. This plants known mistakes into copies of the program,
// one at a time, and runs the campaign's seeds until a seed fails. The seed that is recorded for a
// mistake runs first, as it mostly fails again. A mistake that is out of reach for the seeds names
// a test, which has to fail instead.
//
//   npm run sim -- mutants               all mistakes, up to 2,000 seeds each
//   npm run sim -- mutants --only gossip mistakes with this text in their name
//   npm run sim -- mutants --count 100   fewer seeds
//   npm run sim -- mutants --check       only checks the edits against the source
import { mkdirSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { bundle, check } from '../../harness/bundle.mjs';
import { flag, readOptions, text, whole } from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';
import { runSeeds } from '../../harness/seed-workers.mjs';
import { ONCE_MUTANTS } from '../planted-bugs/at-most-once.mjs';
import { MUTANTS } from '../planted-bugs/cluster.mjs';
import { COMPOSITION_MUTANTS } from '../planted-bugs/composition.mjs';
import { failureOf } from '../planted-bugs/failing-test.mjs';
import { KIND_MUTANTS } from '../planted-bugs/kinds.mjs';
import { PER_NODE_MUTANTS } from '../planted-bugs/per-node.mjs';
import { RECOVERY_MUTANTS } from '../planted-bugs/recovery.mjs';
import { SWARM_MUTANTS } from '../planted-bugs/swarm.mjs';
import { TOPIC_MUTANTS } from '../planted-bugs/topics.mjs';

process.chdir(fileURLToPath(new URL('../..', import.meta.url)));
const options = readOptions({
  only: text(undefined, 'part of the name of a mistake that is known', (part) =>
    MUTANTS.some(({ name }) => name.includes(part)),
  ),
  count: whole(2_000),
  check: flag,
  record: flag,
});
const { count } = options;
const wanted = MUTANTS.filter(({ name }) => name.includes(options.only ?? ''));
/** A planted mistake may put a node into an endless loop. */
const HANG_MS = 120_000;
const RECORD = 'docs/figures/simulation-mutants.json';

// Checks all edits first, to report a changed source immediately.
for (const { edits } of [
  ...MUTANTS,
  ...KIND_MUTANTS,
  ...COMPOSITION_MUTANTS,
  ...ONCE_MUTANTS,
  ...RECOVERY_MUTANTS,
  ...PER_NODE_MUTANTS,
  ...SWARM_MUTANTS,
  ...TOPIC_MUTANTS,
]) {
  check(edits);
}
if (options.check) process.exit();
mkdirSync('.tmp/mutants', { recursive: true });
const recorded = recordedSeeds();
const found = new Map();
const queue = wanted.filter(({ test }) => !test).map((mutant, number) => ({ ...mutant, number }));
await Promise.all(Array.from({ length: availableParallelism() }, work));
const failures = new Map();
for (const { name, test, edits } of wanted.filter(({ test }) => test)) {
  failures.set(name, await failureOf(test, edits));
  console.log(`${name}: ${failures.get(name) ?? 'NOT FOUND'}`);
}
tell();

async function work() {
  for (let mutant = queue.shift(); mutant; mutant = queue.shift()) {
    const { name, edits, number } = mutant;
    const file = `.tmp/mutants/${number}.mjs`;
    await bundle(file, edits);
    const known = recorded.get(name);
    if (known <= count) await search(mutant, file, known, known);
    if (!found.has(name)) await search(mutant, file, 1, count);
    console.log(`${name}: ${said(found.get(name)).slice(0, 160)}`);
  }
}

function search({ name, entities, gathering }, file, from, to) {
  return runSeeds({
    ...{ file, from, to, processes: 1, hangMs: HANG_MS },
    task: {
      nodes: undefined,
      isServing: entities === true,
      isGathering: gathering,
      shrinkRuns: 0,
      tail: 0,
    },
    seen: ({ seed, breach }) => {
      if (breach === null) return true;
      found.set(name, { seed, breach });
      return false;
    },
  });
}

/** The seed that found each planted bug in the recorded run, by the name of the bug. */
function recordedSeeds() {
  const { rows } = JSON.parse(readFileSync(RECORD, 'utf8'));
  const seedOf = ({ measured }) => Number(/seed (\d+)/.exec(measured)?.[1]);
  return new Map(rows.map((row) => [row.what, seedOf(row)]));
}

/** An edit with a syntax error breaks the whole program instead of one rule. */
function isMisplanted({ breach }) {
  return /\b(TypeError|ReferenceError|SyntaxError)\b/.test(breach.what);
}

function said(how) {
  if (how === undefined) return 'NOT FOUND';
  const what = `${how.breach.rule} at seed ${how.seed}: ${how.breach.what}`;
  return isMisplanted(how) ? `NOT A PLANTED MISTAKE, ${what}` : what;
}

function rowOfSeeds({ name }) {
  const how = found.get(name);
  const isPlanted = how !== undefined && !isMisplanted(how);
  const place = how ? `${how.breach.rule}, seed ${how.seed}` : 'not found';
  const measured = how && !isPlanted ? `not a planted mistake (${place})` : place;
  return { what: name, goal: `found within ${count} seeds`, measured, ok: isPlanted };
}

function rowOfTest({ name, test }) {
  const failure = failures.get(name);
  const measured = failure ?? 'not found';
  return { what: name, goal: `found by "${test.title}"`, measured, ok: failure !== null };
}

function tell() {
  report({
    name: 'simulation-mutants',
    title: 'Known mistakes, planted one by one, and a seed or a test that notices',
    seeds: `1 to ${count}, until one fails`,
    rows: wanted.map((mutant) => (mutant.test ? rowOfTest(mutant) : rowOfSeeds(mutant))),
    notes: [
      'Each is named with the promise that it broke first.',
      'A program that ends by a TypeError, a ReferenceError or a SyntaxError is not found: the ' +
        'mistake is planted wrongly.',
    ],
  });
}
