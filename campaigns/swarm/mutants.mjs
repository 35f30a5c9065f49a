// Shows that the oracles can fail: plants each bug in a bundle, and plays seeds until one finds it.
//
//   npm run campaign -- swarm-mutants [--only TEXT] [--count 200] [--record]
import { rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { bundle } from '../../harness/bundle.mjs';
import { flag, readOptions, text, whole } from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';
import { SWARM_MUTANTS } from '../planted-bugs/swarm.mjs';
import { playSeeds } from './seeds.mjs';

process.chdir(fileURLToPath(new URL('../..', import.meta.url)));
const matching = (part = '') => SWARM_MUTANTS.filter(({ name }) => name.includes(part));
const options = readOptions({
  only: text(undefined, "a part of a bug's name", (part) => matching(part).length > 0),
  count: whole(200),
  record: flag,
});

const rows = [];
for (const mutant of matching(options.only)) {
  const seed = await search(mutant);
  const measured = seed === null ? 'not found' : `${mutant.rule}, seed ${seed}`;
  console.log(`${mutant.name}: ${measured}`);
  rows.push({ what: mutant.name, goal: 'found', measured, ok: seed !== null });
}
report({
  name: 'swarm-mutants',
  title: 'Planted bugs, which random applications must find',
  seeds: null,
  rows,
});

async function search({ rule, seed: first, edits }) {
  const file = `.tmp/mutants/swarm-${process.pid}.mjs`;
  await bundle(file, edits, 'campaigns/swarm/from-sources.mjs');
  let found = null;
  await playSeeds([first, first + options.count - 1], { bundle: file }, ({ seed, findings }) => {
    if (new Map(findings).has(rule)) found = seed;
    else console.log(`  seed ${seed}: ${findings.map(([other]) => other).join('; ') || 'passed'}`);
    return found === null;
  }).finally(() => rmSync(file));
  return found;
}
