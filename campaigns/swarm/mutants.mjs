// Shows that the oracles can fail: plants each bug in a bundle, and plays the campaign's fixed seeds
// until the bug's own rule fires. ../planted-bugs/search.mjs says what counts.
//
//   npm run campaign -- swarm-mutants [--only TEXT] [--rule RULE] [--count 1000] [--record]
import { fileURLToPath } from 'node:url';
import { readOptions, refusePartialRecord } from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';
import { chosenBugs, findBugs, recordedFinds, searchOptions } from '../planted-bugs/search.mjs';
import { SWARM_MUTANTS } from '../planted-bugs/swarm.mjs';
import { FIXED_SEEDS } from '../seeds.mjs';
import { playSeeds } from './seeds.mjs';

process.chdir(fileURLToPath(new URL('../..', import.meta.url)));
const recorded = recordedFinds('swarm-mutants');
const options = readOptions(searchOptions(SWARM_MUTANTS, FIXED_SEEDS.swarm));
refusePartialRecord();

const entry = 'campaigns/swarm/from-sources.mjs';
const campaign = { entry, seeds: [1, options.count], play, recorded };
report({
  name: 'swarm-mutants',
  title: 'Planted bugs, which random applications must find',
  seeds: `1 to ${options.count}, until one fails`,
  rows: await findBugs(chosenBugs(SWARM_MUTANTS, recorded, options), campaign),
});

async function play(bundle, seeds) {
  let failure = null;
  await playSeeds(seeds, { bundle }, (result) => {
    if (result.findings.length > 0) failure = result;
    return failure === null;
  });
  return failure;
}
