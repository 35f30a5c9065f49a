// Checks that the model campaign finds faults of steps, histories, feeds, indexes, posts,
// composed workflows and calls that cannot be undone. It plants known mistakes into copies of the
// program, one at a time, and plays seeds until one fails.
// A mistake that is out of reach for the seeds names a test, which has to fail instead.
//
//   npm run campaign -- model-mutants                  all mistakes, up to 300 seeds each
//   npm run campaign -- model-mutants --only history   mistakes with this text in their name
import { fileURLToPath } from 'node:url';
import { bundle } from '../../harness/bundle.mjs';
import { run } from '../../harness/child-process.mjs';
import { flag, readOptions, text, whole } from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';
import { ONCE_MUTANTS } from '../planted-bugs/at-most-once.mjs';
import { COMPOSITION_MUTANTS } from '../planted-bugs/composition.mjs';
import { failureOf } from '../planted-bugs/failing-test.mjs';
import { HEAVY_JOB_MUTANTS } from '../planted-bugs/heavy-jobs.mjs';
import { KIND_MUTANTS } from '../planted-bugs/kinds.mjs';
import { PER_NODE_MUTANTS } from '../planted-bugs/per-node.mjs';
import { RECOVERY_MUTANTS } from '../planted-bugs/recovery.mjs';

process.chdir(fileURLToPath(new URL('../..', import.meta.url)));
const MUTANTS = [
  ...KIND_MUTANTS,
  ...COMPOSITION_MUTANTS,
  ...ONCE_MUTANTS,
  ...RECOVERY_MUTANTS,
  ...HEAVY_JOB_MUTANTS,
  ...PER_NODE_MUTANTS,
];
const { only = '', count } = readOptions({
  only: text(undefined, 'part of the name of a mistake that is known', (part) =>
    MUTANTS.some(({ name }) => name.includes(part)),
  ),
  count: whole(300),
  record: flag,
});
const FILE = `.tmp/mutants/model-${process.pid}.mjs`;
/** A planted mistake may put a node into an endless loop. */
const HANG_MS = 1_800_000;

const rows = [];
for (const mutant of MUTANTS.filter(({ name }) => name.includes(only))) {
  const { goal, finder } = await (mutant.test ? tryTest(mutant) : trySeeds(mutant));
  const measured = finder ?? 'not found';
  console.log(`${mutant.name}: ${measured}`);
  rows.push({ what: mutant.name, goal, measured, ok: finder !== null });
}
report({
  name: 'model-mutants',
  title: 'Known mistakes in kinds, planted one by one, and a seed or a test that notices',
  seeds: `1 to ${count}, until one fails`,
  rows,
});

async function trySeeds({ seed, edits, ...scope }) {
  await bundle(FILE, edits, 'campaigns/model/from-sources.mjs');
  const found = (await search(seed, seed, scope)) ?? (await search(1, count, scope));
  return {
    goal: `found within ${count} seeds`,
    finder: found && `${found.rule}, seed ${found.seed}`,
  };
}

async function tryTest({ test, edits }) {
  return { goal: `found by "${test.title}"`, finder: await failureOf(test, edits) };
}

/** The first finding, or null. A mistake that breaks the whole program ends this script, too. */
async function search(first, last, { plan = 'whole', rule = '' }) {
  const args = [FILE, `${first}`, `${last}`, plan, rule];
  const { status, stdout, stderr } = await run(process.execPath, args, { timeout: HANG_MS });
  if (status !== 0) throw new Error(`the seeds ${first} to ${last} have not ended well: ${stderr}`);
  return stdout === '' ? null : JSON.parse(stdout);
}
