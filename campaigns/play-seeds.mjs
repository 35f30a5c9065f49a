// Plays seeds on a bundle of a campaign's play.ts, and searches them for its planted bugs.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { fileURLToPath, pathToFileURL } from 'node:url';
import {
  flag,
  range,
  readOptions,
  refusePartialRecord,
  refuseTogether,
} from '../harness/options.mjs';
import { report } from '../harness/report.mjs';
import {
  chosenBugs,
  findBugs,
  recordedFinds,
  searchOptions,
  withBundle,
} from './planted-bugs/search.mjs';
import { describeRanges, FIXED_SEEDS, playedRows, rangesOf, seedsIn } from './seeds.mjs';

/** Runs the campaign in the folder `name`. `notesOf` gets a function that sums a field of the outcomes. */
export async function runWithBugs({ name, title, bugs: table, notesOf }) {
  process.chdir(fileURLToPath(new URL('..', import.meta.url)));
  const { only, rule, record } = searchOptions(table);
  const options = readOptions({ seeds: range(undefined), only, rule, 'no-bugs': flag, record });
  refuseTogether('only', 'no-bugs');
  refuseTogether('rule', 'no-bugs');
  refusePartialRecord();
  const recorded = recordedFinds(name);
  const chosen = chosenBugs(table, recorded, options);
  const entry = `campaigns/${name}/play.ts`;
  const ranges = rangesOf(name, options.seeds);

  const outcomes = await withBundle(entry, [], (file) => playUntilFailure(file, ranges));
  const sum = (field) => outcomes.reduce((total, outcome) => total + (outcome[field] ?? 0), 0);
  const { seed, finding, detail } = outcomes.at(-1);
  if (detail) console.error(detail);
  const measured = finding === null ? '0' : `${finding}, seed ${seed}`;
  const bugs = options['no-bugs'] || finding !== null ? [] : chosen;
  const seeds = options.seeds ?? [1, FIXED_SEEDS[name]];
  report({
    name,
    title,
    seeds: describeRanges(ranges),
    rows: [
      ...playedRows(
        ranges,
        outcomes.map((outcome) => outcome.seed),
      ),
      { what: 'broken rules', goal: 'none', measured, ok: finding === null },
      ...(await findBugs(bugs, { entry, seeds, play: firstFailure, recorded })),
    ],
    notes: notesOf(sum),
  });
}

/** The outcomes of the seeds, up to the first one that breaks a rule or throws. */
async function playUntilFailure(file, ranges) {
  const { play } = await import(pathToFileURL(file).href);
  const outcomes = [];
  for (const seed of seedsIn(ranges)) {
    try {
      outcomes.push({ seed, ...(await play(seed)) });
    } catch (error) {
      outcomes.push({ seed, finding: 'the run throws', detail: error.stack });
    }
    if (outcomes.at(-1).finding !== null) break;
    // Pending promises would keep each finished simulation in memory.
    await nextTurn();
  }
  return outcomes;
}

export async function firstFailure(file, seeds) {
  const { seed, finding, detail = '' } = (await playUntilFailure(file, [seeds])).at(-1);
  return finding === null ? null : { seed, findings: [[finding, detail]] };
}
