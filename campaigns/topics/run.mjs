// Topics and metadata in simulated clusters, through resets, cuts, stalls, full outboxes, joins,
// stops, crashes and short-lived publishers. Then each rule gets a planted bug, which the same seeds have to find.
//
//   npm run campaign -- topics [--seeds 1..500] [--no-bugs] [--record]
import { rmSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { bundle } from '../../harness/bundle.mjs';
import { flag, range, readOptions } from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';
import { TOPIC_MUTANTS } from '../planted-bugs/topics.mjs';

process.chdir(fileURLToPath(new URL('../..', import.meta.url)));
const options = readOptions({ seeds: range('1..500'), 'no-bugs': flag, record: flag });
const [first, last] = options.seeds;
let bundles = 0;

/** Plays the seeds on the edited sources, up to the first one that breaks a rule. */
async function search(edits) {
  bundles += 1;
  const file = `.tmp/mutants/topics-${process.pid}-${bundles}.mjs`;
  await bundle(file, edits, 'campaigns/topics/play.ts');
  const { play } = await import(pathToFileURL(file).href);
  rmSync(file);
  const totals = { delivered: 0, gaps: 0, unknowable: 0 };
  for (let seed = first; seed <= last; seed += 1) {
    const outcome = play(seed);
    for (const name of Object.keys(totals)) totals[name] += outcome[name];
    if (outcome.finding !== null) return { ...totals, finding: `${outcome.finding}, seed ${seed}` };
    // Pending promises would keep each finished simulation in memory.
    await nextTurn();
  }
  return { ...totals, finding: null };
}

const { finding, delivered, gaps, unknowable } = await search([]);
const rows = [
  { what: 'broken rules', goal: 'none', measured: finding ?? '0', ok: finding === null },
];
for (const { name, edits } of options['no-bugs'] || finding ? [] : TOPIC_MUTANTS) {
  const { finding: found } = await search(edits);
  rows.push({
    what: `planted: ${name}`,
    goal: 'found',
    measured: found ?? 'not found',
    ok: found !== null,
  });
}
report({
  name: 'topics',
  title: 'Topics deliver in order or report a gap, in simulated clusters with random faults',
  seeds: `${first} to ${last}`,
  rows,
  notes: [
    `${delivered} messages were delivered, and ${gaps} gaps reported.`,
    `${unknowable} messages came from a run that ended without ever reaching the subscriber, so no gap can name their publisher.`,
  ],
});
