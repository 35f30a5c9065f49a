// Topics and metadata in simulated clusters, through resets, cuts, stalls, full outboxes, joins,
// stops, crashes and short-lived publishers. Then each rule gets a planted bug, which the fixed
// seeds, or those of `--seeds`, have to find. ../planted-bugs/search.mjs says what counts.
//
//   npm run campaign -- topics [--seeds 1..500] [--no-bugs] [--record]
import { setImmediate as nextTurn } from 'node:timers/promises';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { flag, range, readOptions } from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';
import { findBugs, withBundle } from '../planted-bugs/search.mjs';
import { TOPIC_MUTANTS } from '../planted-bugs/topics.mjs';
import { describeRanges, FIXED_SEEDS, playedRows, rangesOf, seedsIn } from '../seeds.mjs';

process.chdir(fileURLToPath(new URL('../..', import.meta.url)));
const options = readOptions({ seeds: range(undefined), 'no-bugs': flag, record: flag });
const entry = 'campaigns/topics/play.ts';
const ranges = rangesOf('topics', options.seeds);

const outcomes = await withBundle(entry, [], (file) => playUntilFailure(file, ranges));
const sum = (name) => outcomes.reduce((total, outcome) => total + outcome[name], 0);
const { seed, finding } = outcomes.at(-1);
const measured = finding === null ? '0' : `${finding}, seed ${seed}`;
const bugs = options['no-bugs'] || finding !== null ? [] : TOPIC_MUTANTS;
const seeds = options.seeds ?? [1, FIXED_SEEDS.topics];
report({
  name: 'topics',
  title: 'Topics deliver in order or report a gap, in simulated clusters with random faults',
  seeds: describeRanges(ranges),
  rows: [
    ...playedRows(
      ranges,
      outcomes.map((outcome) => outcome.seed),
    ),
    { what: 'broken rules', goal: 'none', measured, ok: finding === null },
    ...(await findBugs(bugs, { entry, seeds, play: firstFailure })),
  ],
  notes: [
    `${sum('delivered')} messages were delivered, and ${sum('gaps')} gaps reported.`,
    `${sum('unknowable')} messages came from a run that ended without ever reaching the subscriber, so no gap can name their publisher.`,
  ],
});

/** The outcomes of the seeds on a bundle, up to the first one that breaks a rule. */
async function playUntilFailure(file, ranges) {
  const { play } = await import(pathToFileURL(file).href);
  const outcomes = [];
  for (const seed of seedsIn(ranges)) {
    outcomes.push({ seed, ...play(seed) });
    if (outcomes.at(-1).finding !== null) break;
    // Pending promises would keep each finished simulation in memory.
    await nextTurn();
  }
  return outcomes;
}

async function firstFailure(file, seeds) {
  const { seed, finding } = (await playUntilFailure(file, [seeds])).at(-1);
  return finding === null ? null : { seed, findings: [[finding, '']] };
}
