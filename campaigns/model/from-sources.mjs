// Plays seeds on the sources, until one has a finding. scripts/model-mutants.mjs bundles this file
// with a planted mistake, and runs it:  node <bundle> <first seed> <last seed> [provider-only]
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
  runEntity,
  step,
  withDeferred,
} from '../../src/machine.ts';
import { createSimulation, seededRandom } from '../../src/testing/index.ts';
import { judge } from './judge.mjs';
import { planFor, play, providerPlanFor } from './play.mjs';

const durable = { defineKind, entities, invocationKey, memoryStore, StoreError };
const ofMachines = { step, withDeferred, runEntity, isDefiniteFailure, hasNoAttempt };
const chartmesh = { ...durable, ...ofMachines, reply, createSimulation, seededRandom, xstate };
const [first, last] = process.argv.slice(2).map(Number);
const isProviderOnly = process.argv[4] === 'provider-only';
for (let seed = first; seed <= last; seed += 1) {
  const plan = (isProviderOnly ? providerPlanFor : planFor)(chartmesh, seed);
  if (!isProviderOnly && !plan.designs.some(({ isKind }) => isKind)) continue;
  const [finding] = judge(plan, await play(chartmesh, plan, seed)).findings;
  if (finding === undefined) continue;
  console.log(JSON.stringify({ seed, ...finding }));
  break;
}
