// Generates machines, workloads and faults, and judges the entities by a reference model:
//   node campaigns/model/run.mjs [--seeds 1..100] [--package .] [--diary a/k1] [--record]
// `--provider-only` plays only the workflows that call provider.mjs, which is much faster.
// `--recovery-only` plays only those of them that keep outputs or are reopened.
// `--late-only` plays only the steps that succeed after their timeout, which `--package` omits.
// `--workers-only` plays only the jobs under `perNode` and kept shares, which `--package` omits too.
// `--shares-only` plays only those with kept shares, and with a tenant at its cap.
// `--package` names the folder of any built chartmesh. `--diary` prints all that was observed of
// one entity. Read model.mjs first, then machine.mjs and judge.mjs.
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { exactly, unjudged } from '../../harness/goals.mjs';
import {
  flag,
  range,
  readOptions,
  refusePartialRecord,
  refuseTogether,
  text,
} from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';
import { describeRanges, playedRows, rangesOf, seedsIn } from '../seeds.mjs';
import { groupBy } from './history.mjs';
import { judge, KINDS } from './judge.mjs';
import { loadPackage } from './package.mjs';
import {
  latePlanFor,
  planFor,
  play,
  providerPlanFor,
  recoveryPlanFor,
  sharesPlanFor,
  workersPlanFor,
} from './play.mjs';

const isBuilt = (folder) => existsSync(join(folder, 'dist/durable/index.js'));
const options = readOptions({
  seeds: range(undefined),
  package: text(undefined, 'the folder of a built chartmesh with entities', isBuilt),
  diary: text(undefined, 'an entity, such as a/k1', (given) => given.includes('/')),
  'provider-only': flag,
  'recovery-only': flag,
  'late-only': flag,
  'workers-only': flag,
  'shares-only': flag,
  record: flag,
});
refuseTogether('provider-only', 'recovery-only', 'late-only', 'workers-only', 'shares-only');
refusePartialRecord();
const chartmesh = await loadPackage(
  options.package ?? fileURLToPath(new URL('../..', import.meta.url)),
);
const planners = [];
if (!options['recovery-only']) planners.push(options['provider-only'] ? providerPlanFor : planFor);
// No export shows whether a build keeps the outputs of steps across a halt, but that came in the
// same release as `reopen`.
if (chartmesh.ReopenError) planners.push(recoveryPlanFor);
if (options['late-only']) planners.splice(0, planners.length, latePlanFor);
else if (options['shares-only']) planners.splice(0, planners.length, sharesPlanFor);
else if (options['workers-only'])
  planners.splice(0, planners.length, workersPlanFor, sharesPlanFor);
// No export tells whether another package takes late successes, or has `perNode`.
else if (planners[0] === planFor && options.package === undefined)
  planners.push(latePlanFor, workersPlanFor, sharesPlanFor);
if (planners.length === 0) throw new Error('--recovery-only needs a package that has `reopen`');
const ranges = rangesOf('model', options.seeds);
const results = [];
for (const seed of seedsIn(ranges)) results.push(await runSeed(seed));

const sum = (name) =>
  results.flatMap(({ counts }) => counts).reduce((total, each) => total + (each[name] ?? 0), 0);
const seedsWith = (kind) =>
  results.filter(({ findings }) => findings.some((each) => each.kind === kind));
report({
  name: 'model',
  title: 'Generated machines, workloads and faults, judged by a reference model',
  seeds: describeRanges(ranges),
  rows: [
    ...playedRows(
      ranges,
      results.map(({ seed }) => seed),
    ),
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
    unjudged('outputs that were taken after their transition had thrown', sum('thrownOutputs')),
    unjudged('outputs that came after a halt, and were taken', sum('lateOutputs')),
    unjudged('outputs that a fault has lost before they were stored', sum('excusedOutputs')),
    unjudged('steps that a call has ended after its timeout', sum('lateSuccesses')),
    unjudged('reopenings', sum('reopenings')),
    unjudged('repeated reopenings, which had no effect', sum('repeatedReopenings')),
    unjudged('of these, calls that lost a race after their plan', sum('racingReopenings')),
    unjudged('reopenings refused for an outdated plan', sum('stalePlans')),
    unjudged('reopenings refused in another state', sum('otherStates')),
    unjudged('reopenings refused for an unaccepted risk', sum('unacceptedRisks')),
    unjudged('attempts of steps', sum('attempts')),
    unjudged('attempts under a limit', sum('limited')),
    unjudged('attempts under perNode', sum('perNode')),
    unjudged('attempts that must not be repeated', sum('judged')),
    unjudged('of these, attempts that met a fault', sum('judgedInFaults')),
    unjudged('faults of nodes, links and the store', sum('faults')),
  ],
});

/** Prints one line for the seed, and one for each rule that the seed has broken. */
async function runSeed(seed) {
  const [findings, counts, observed] = [[], [], createHash('sha256')];
  for (const planner of planners) {
    const plan = planner(chartmesh, seed);
    const diary = await play(chartmesh, plan, seed);
    if (options.diary !== undefined && planner === planners[0])
      printDiary(plan, diary, options.diary);
    const verdict = judge(plan, diary);
    findings.push(...verdict.findings);
    counts.push({ ...verdict.counts, faults: plan.faults.length });
    observed.update(JSON.stringify([diary.traceHash, diary.steps, diary.sightings, diary.effects]));
  }
  const hash = observed.digest('hex').slice(0, 12);
  console.log(`seed ${seed}: ${counts[0].steps} steps, ${findings.length} findings, hash ${hash}`);
  for (const [rule, all] of groupBy(findings, (each) => `${each.kind}: ${each.rule}`)) {
    const [{ entity, detail }] = all;
    const short = detail.replace(/(\.\d)\d+/g, '$1').slice(0, 400);
    console.log(`seed ${seed}: ${rule} (${all.length}), first at ${entity}: ${short}`);
  }
  return { seed, findings, counts };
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
