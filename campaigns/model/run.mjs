// Generates machines, workloads and faults, and judges the entities by a reference model:
//   node campaigns/model/run.mjs [--seeds 1..200] [--package .] [--diary a/k1] [--record]
// `--provider-only` plays only the workflows that call provider.mjs, which is much faster.
// `--package` names the folder of any built chartmesh. `--diary` prints all that was observed of
// one entity. Read model.mjs first, then machine.mjs and judge.mjs.
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { exactly, unjudged } from '../support/goals.mjs';
import { flag, range, readOptions, text } from '../support/options.mjs';
import { report } from '../support/report.mjs';
import { groupBy } from './history.mjs';
import { judge, KINDS } from './judge.mjs';
import { loadPackage } from './package.mjs';
import { planFor, play, providerPlanFor } from './play.mjs';

const isBuilt = (folder) => existsSync(join(folder, 'dist/durable/index.js'));
const options = readOptions({
  seeds: range('1..200'),
  package: text(undefined, 'the folder of a built chartmesh with entities', isBuilt),
  diary: text(undefined, 'an entity, such as a/k1', (given) => given.includes('/')),
  'provider-only': flag,
  record: flag,
});
const chartmesh = await loadPackage(
  options.package ?? fileURLToPath(new URL('../..', import.meta.url)),
);
const [first, last] = options.seeds;
const results = [];
for (let seed = first; seed <= last; seed += 1) results.push(await runSeed(seed));

const sum = (name) => results.reduce((total, { counts }) => total + (counts[name] ?? 0), 0);
const seedsWith = (kind) =>
  results.filter(({ findings }) => findings.some((each) => each.kind === kind));
report({
  name: 'model',
  title: 'Generated machines, workloads and faults, judged by a reference model',
  seeds: `${first}..${last}`,
  rows: [
    ...KINDS.map((kind) =>
      exactly(`seeds with a fault of the kind "${kind}"`, 0, seedsWith(kind).length),
    ),
    unjudged('calls', sum('calls')),
    unjudged('messages between entities', sum('messages')),
    unjudged('stored steps replayed on the model', sum('steps')),
    unjudged('steps that feeds have written', sum('fed')),
    unjudged('events that have run at desks, which defer them', sum('notes')),
    unjudged('racing creations', sum('creations')),
    unjudged('child entities', sum('children')),
    unjudged('of these, children that were cancelled', sum('cancels')),
    unjudged('resolutions, and retries with an event', sum('interventions')),
    unjudged('runs under a key that is used again', sum('runs')),
    unjudged('calls at a provider that forgets idempotency keys', sum('provided')),
    unjudged('halts of entities with parallel steps', sum('payoutHalts')),
    unjudged('children that may be stopped at once or refused', sum('baskets')),
    unjudged('of these, refusals that nobody awaited', sum('returned')),
    unjudged('queued steps that were cancelled', sum('cancelledMails')),
    unjudged('attempts of steps', sum('attempts')),
    unjudged('attempts under a limit', sum('limited')),
    unjudged('attempts that must not be repeated', sum('judged')),
    unjudged('of these, attempts that met a fault', sum('judgedInFaults')),
    unjudged('faults of nodes, links and the store', sum('faults')),
  ],
});

/** Prints one line for the seed, and one for each rule that the seed has broken. */
async function runSeed(seed) {
  const plan = (options['provider-only'] ? providerPlanFor : planFor)(chartmesh, seed);
  const diary = await play(chartmesh, plan, seed);
  if (options.diary !== undefined) printDiary(plan, diary, options.diary);
  const { findings, counts } = judge(plan, diary);
  const observed = JSON.stringify([diary.traceHash, diary.steps, diary.sightings, diary.effects]);
  const hash = createHash('sha256').update(observed).digest('hex').slice(0, 12);
  console.log(`seed ${seed}: ${counts.steps} steps, ${findings.length} findings, hash ${hash}`);
  for (const [rule, all] of groupBy(findings, (each) => `${each.kind}: ${each.rule}`)) {
    const [{ entity, detail }] = all;
    const short = detail.replace(/(\.\d)\d+/g, '$1').slice(0, 400);
    console.log(`seed ${seed}: ${rule} (${all.length}), first at ${entity}: ${short}`);
  }
  return { findings, counts: { ...counts, faults: plan.faults.length } };
}

function printDiary({ nodes, designs }, diary, entity) {
  console.log(
    JSON.stringify({ nodes, design: designs.find(({ name }) => entity.startsWith(`${name}/`)) }),
  );
  const isMeant = (each) => each.entity === entity;
  const ids = new Set(
    [...diary.steps.filter(isMeant), ...diary.calls.filter(isMeant).map(({ event }) => event)].map(
      (each) => each?.id,
    ),
  );
  const entries = {
    fault: diary.faults.map(({ from, ...rest }) => ({ at: from, ...rest })),
    call: diary.calls.filter(isMeant),
    step: diary.steps.filter(isMeant),
    effect: diary.effects.filter(({ step }) => isMeant(diary.steps[step])),
    attempt: diary.attempts.filter(({ step }) => isMeant(diary.steps[step])),
    letter: diary.letters.filter((letter) => isMeant(letter) || ids.has(letter.id)),
    fuse: diary.fuses.filter(isMeant),
    halt: diary.halts.filter(isMeant),
    fed: diary.fed.filter(isMeant),
  };
  const lines = Object.entries(entries).flatMap(([name, list]) =>
    list.map((entry) => ({ name, ...entry })),
  );
  for (const { at, name, entity: _entity, ...rest } of lines.sort((a, b) => a.at - b.at)) {
    console.log(at.toFixed(1), name, JSON.stringify(rest));
  }
}
