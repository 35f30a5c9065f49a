// Plays seeds on the sources, until one has a finding. campaigns/model/mutants.mjs bundles this file
// with a planted mistake, and runs it:
//   node <bundle> <first seed> <last seed> [whole|provider|recovery|workers|shares] [the only rule]
import * as xstate from 'xstate';
import {
  defineKind,
  entities,
  invocationKey,
  memoryStore,
  StoreError,
} from '../../src/durable/index.ts';
import { reply } from '../../src/index.ts';
import {
  hasNoAttempt,
  isDefiniteFailure,
  limit,
  runEntity,
  step,
  withDeferred,
} from '../../src/machine.ts';
import { createSimulation, seededRandom } from '../../src/testing/index.ts';
import { judge } from './judge.mjs';
import {
  planFor,
  play,
  providerPlanFor,
  recoveryPlanFor,
  sharesPlanFor,
  workersPlanFor,
} from './play.mjs';

const durable = { defineKind, entities, invocationKey, memoryStore, StoreError };
const ofMachines = { step, withDeferred, runEntity, isDefiniteFailure, hasNoAttempt };
const chartmesh = { ...durable, ...ofMachines, reply, createSimulation, seededRandom, xstate };
const [first, last] = process.argv.slice(2).map(Number);
const [planName = 'whole', rule] = process.argv.slice(4);
const planner = {
  whole: planFor,
  provider: providerPlanFor,
  recovery: recoveryPlanFor,
  shares: sharesPlanFor,
  workers: workersPlanFor,
}[planName];
// With `limit`, the other plans would change, and no longer match the seeds of their mistakes.
if (planner === workersPlanFor || planner === sharesPlanFor) chartmesh.limit = limit;
for (let seed = first; seed <= last; seed += 1) {
  const plan = planner(chartmesh, seed);
  if (planner === planFor && !plan.designs.some(({ isKind }) => isKind)) continue;
  const { findings } = judge(plan, await play(chartmesh, plan, seed));
  const finding = findings.find((each) => !rule || each.rule === rule);
  if (finding === undefined) continue;
  console.log(JSON.stringify({ seed, ...finding }));
  break;
}
