// Plays seeds on the sources, until one has a finding. scripts/model-mutants.mjs bundles this file
// with a planted mistake, and runs it:  node <bundle> <first seed> <last seed>
import * as xstate from 'xstate';
import {
  defineKind,
  entities,
  invocationKey,
  memoryStore,
  StoreError,
} from '../../src/durable/index.ts';
import { reply } from '../../src/index.ts';
import { isDefiniteFailure, runEntity, step, withDeferred } from '../../src/machine.ts';
import { createSimulation, seededRandom } from '../../src/testing/index.ts';
import { judge } from './judge.mjs';
import { planFor, play } from './play.mjs';

const durable = { defineKind, entities, invocationKey, memoryStore, StoreError };
const ofMachines = { step, withDeferred, runEntity, isDefiniteFailure };
const chartmesh = { ...durable, ...ofMachines, reply, createSimulation, seededRandom, xstate };
const [first, last] = process.argv.slice(2).map(Number);
for (let seed = first; seed <= last; seed += 1) {
  const plan = planFor(chartmesh, seed);
  if (!plan.designs.some(({ isKind }) => isKind)) continue;
  const [finding] = judge(plan, await play(chartmesh, plan, seed)).findings;
  if (finding === undefined) continue;
  console.log(JSON.stringify({ seed, ...finding }));
  break;
}
