// Compares machines as rooms, as entities and in plain XState, with a move after each event.
// `--charts` takes a folder of JSON configs (see outlines.ts) in place of the generated machines.
// Each of them runs once, with the first seed, on fast links.
// Fifty machines share a simulation. The first of their seeds decides whether it has slow links and
// pauses, and draws them. So repeat a difference with the range of seeds that is printed with it.
//
//   npm run campaign -- moves [--seeds 1..1000] [--charts FOLDER] [--record]
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { flag, range, readOptions, refusePartialRecord, text } from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';
import { describeRanges, playedRows, rangesOf, seedsIn } from '../seeds.mjs';
import { isSlowSeed } from '../slow-links.ts';
import { loadComparison } from './load.mjs';

const BATCH = 50;
const { seeds, charts } = readOptions({
  seeds: range(undefined),
  charts: text(undefined, 'a folder', existsSync),
  record: flag,
});
refusePartialRecord();
const ranges = rangesOf('moves', seeds);
const first = seeds?.[0] ?? 1;
const { compare, generated, outlined } = await loadComparison();
const read = (file) =>
  outlined(basename(file, '.json'), first, JSON.parse(readFileSync(join(charts, file), 'utf8')));
const subjects = charts
  ? readdirSync(charts)
      .filter((file) => file.endsWith('.json'))
      .map(read)
  : seedsIn(ranges).map((seed) => generated(seed));

let [differences, comparisons, cutShort] = [0, 0, 0];
const played = [];
for (let at = 0; at < subjects.length; at += BATCH) {
  const batch = subjects.slice(at, at + BATCH);
  const { seed } = batch[0];
  const result = await compare(batch, isSlowSeed(seed) && !charts ? seed : undefined);
  played.push(...batch.map(({ seed }) => seed));
  for (const difference of result.differences)
    console.error(`seeds ${seed}..${batch.at(-1).seed}: ${difference}`);
  differences += result.differences.length;
  comparisons += result.comparisons;
  cutShort += result.cutShort;
  console.log(`${Math.min(at + BATCH, subjects.length)} of ${subjects.length} machines`);
}
report({
  name: 'moves',
  title: 'Rooms and entities behave like plain XState, with a move after each event',
  seeds: charts ? `${first}` : describeRanges(ranges),
  rows: [
    ...(charts ? [] : playedRows(ranges, played)),
    {
      what: 'differences',
      goal: 'none',
      measured: `${differences}`,
      ok: differences === 0 && comparisons > 0,
    },
  ],
  notes: [
    `${comparisons} states of ${subjects.length} machines were compared.`,
    `${cutShort} runs ended early, since plain XState failed or lost a parallel region.`,
  ],
});
