// Checks that `npm run sim` finds faults. This plants known bugs in copies of the sources, one at a
// time, and plays the campaign's fixed seeds until one fails. A bug that is out of reach for the
// seeds names a test, which has to fail instead. ../planted-bugs/search.mjs says what counts.
//
//   npm run sim -- mutants                 all bugs
//   npm run sim -- mutants --only gossip   the bugs with this text in their name
//   npm run sim -- mutants --rule D8       the bugs of this rule, which it must find again
//   npm run sim -- mutants --count 100     fewer seeds
//   npm run sim -- mutants --check         only checks the names and the edits of all tables
import { fileURLToPath } from 'node:url';
import { flag, readOptions, refusePartialRecord } from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';
import { runSeeds } from '../../harness/seed-workers.mjs';
import { MUTANTS } from '../planted-bugs/cluster.mjs';
import { DEPLOY_MUTANTS } from '../planted-bugs/deploys.mjs';
import { MODEL_MUTANTS } from '../planted-bugs/model.mjs';
import { QUEUE_MUTANTS } from '../planted-bugs/queues.mjs';
import {
  checkTable,
  chosenBugs,
  findBugs,
  recordedFinds,
  searchOptions,
} from '../planted-bugs/search.mjs';
import { SWARM_MUTANTS } from '../planted-bugs/swarm.mjs';
import { TOPIC_MUTANTS } from '../planted-bugs/topics.mjs';
import { FIXED_SEEDS } from '../seeds.mjs';

process.chdir(fileURLToPath(new URL('../..', import.meta.url)));
const recorded = recordedFinds('simulation-mutants');
const options = readOptions({
  ...searchOptions(MUTANTS, FIXED_SEEDS.simulation),
  check: flag,
});
refusePartialRecord();
/** A planted bug may put a node into an endless loop. */
const HANG_MS = 120_000;

// Checks all tables first, to report a changed source immediately.
const others = [MODEL_MUTANTS, SWARM_MUTANTS, TOPIC_MUTANTS, DEPLOY_MUTANTS, QUEUE_MUTANTS];
for (const table of [MUTANTS, ...others]) checkTable(table);
if (options.check) process.exit();

const campaign = { entry: 'test/simulation/worker.ts', seeds: [1, options.count], play, recorded };
report({
  name: 'simulation-mutants',
  title: 'Planted bugs, which the simulation or a test must find',
  seeds: `1 to ${options.count}, until one fails`,
  rows: await findBugs(chosenBugs(MUTANTS, recorded, options), campaign),
});

async function play(file, [from, to], { entities, gathering }) {
  let failure = null;
  await runSeeds({
    ...{ file, from, to, processes: 1, hangMs: HANG_MS },
    task: { isServing: entities, omitsCluster: gathering, shrinkRuns: 0, tail: 0 },
    seen: ({ seed, breach }) => {
      if (breach !== null) failure = { seed, findings: [[breach.rule, breach.what]] };
      return breach === null;
    },
  });
  return failure;
}
