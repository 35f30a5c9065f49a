// Topics and metadata in simulated clusters, through resets, cuts, stalls, full outboxes, joins,
// stops, crashes and short-lived publishers. Then each rule gets a planted bug, which the fixed
// seeds, or those of `--seeds`, have to find. ../planted-bugs/search.mjs says what counts.
//
//   npm run campaign -- topics [--seeds 1..500] [--only TEXT] [--rule RULE] [--no-bugs] [--record]
import { fileURLToPath } from 'node:url';
import {
  flag,
  range,
  readOptions,
  refusePartialRecord,
  refuseTogether,
} from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';
import {
  chosenBugs,
  findBugs,
  recordedFinds,
  searchOptions,
  withBundle,
} from '../planted-bugs/search.mjs';
import { TOPIC_MUTANTS } from '../planted-bugs/topics.mjs';
import { describeRanges, FIXED_SEEDS, playedRows, rangesOf } from '../seeds.mjs';
import { firstFailure, playUntilFailure } from './seeds.mjs';

process.chdir(fileURLToPath(new URL('../..', import.meta.url)));
const { only, rule, record } = searchOptions(TOPIC_MUTANTS);
const options = readOptions({ seeds: range(undefined), only, rule, 'no-bugs': flag, record });
refuseTogether('only', 'no-bugs');
refuseTogether('rule', 'no-bugs');
refusePartialRecord();
const recorded = recordedFinds('topics');
const chosen = chosenBugs(TOPIC_MUTANTS, recorded, options);
const entry = 'campaigns/topics/play.ts';
const ranges = rangesOf('topics', options.seeds);

const outcomes = await withBundle(entry, [], (file) => playUntilFailure(file, ranges));
const sum = (name) => outcomes.reduce((total, outcome) => total + (outcome[name] ?? 0), 0);
const { seed, finding, detail } = outcomes.at(-1);
if (detail) console.error(detail);
const measured = finding === null ? '0' : `${finding}, seed ${seed}`;
const bugs = options['no-bugs'] || finding !== null ? [] : chosen;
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
    ...(await findBugs(bugs, { entry, seeds, play: firstFailure, recorded })),
  ],
  notes: [
    `${sum('delivered')} messages were delivered, and ${sum('gaps')} gaps reported.`,
    `${sum('unknowable')} messages came from a run that ended without ever reaching the subscriber, so no gap can name their publisher.`,
  ],
});
