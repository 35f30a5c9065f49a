// Checks that the model campaign finds faults of steps, histories, feeds, indexes, posts, composed
// workflows and calls that cannot be undone. It plants known bugs in copies of the sources, one at
// a time, and plays the campaign's fixed seeds until one fails. A bug that is out of reach for the
// seeds names a test, which has to fail instead. ../planted-bugs/search.mjs says what counts.
//
//   npm run campaign -- model-mutants [--only history] [--rule RULE] [--count 100] [--record]
import { fileURLToPath } from 'node:url';
import { run } from '../../harness/child-process.mjs';
import { readOptions, refusePartialRecord } from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';
import { MODEL_MUTANTS } from '../planted-bugs/model.mjs';
import { chosenBugs, findBugs, recordedFinds, searchOptions } from '../planted-bugs/search.mjs';
import { FIXED_SEEDS } from '../seeds.mjs';

process.chdir(fileURLToPath(new URL('../..', import.meta.url)));
const recorded = recordedFinds('model-mutants');
const options = readOptions(searchOptions(MODEL_MUTANTS, FIXED_SEEDS.model));
refusePartialRecord();
/** A planted bug may put a node into an endless loop. */
const HANG_MS = 1_800_000;

const entry = 'campaigns/model/from-sources.mjs';
const campaign = { entry, seeds: [1, options.count], play, recorded };
report({
  name: 'model-mutants',
  title: 'Planted bugs, which the reference model or a test must find',
  seeds: `1 to ${options.count}, until one fails`,
  rows: await findBugs(chosenBugs(MODEL_MUTANTS, recorded, options), campaign),
});

/** A bug that ends the whole program ends this script, too. */
async function play(file, [first, last], { plan = 'whole' }) {
  const args = [file, `${first}`, `${last}`, plan];
  const { status, stdout, stderr } = await run(process.execPath, args, { timeout: HANG_MS });
  if (status !== 0) throw new Error(`the seeds ${first} to ${last} have not ended well: ${stderr}`);
  return stdout === '' ? null : JSON.parse(stdout);
}
