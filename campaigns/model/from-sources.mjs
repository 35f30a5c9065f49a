// Plays one of the clusters of each seed on the sources, until a seed has findings. mutants.mjs
// bundles this file with a planted bug, and runs it:
//   node <bundle> <first seed> <last seed> <whole|recovery|workers|shares>
import * as xstate from 'xstate';
import * as durable from '../../src/durable/index.ts';
import { reply } from '../../src/index.ts';
import * as machine from '../../src/machine.ts';
import { createSimulation, seededRandom } from '../../src/testing/index.ts';
import { judge } from './judge.mjs';
import { planFor, play, recoveryPlanFor, sharesPlanFor, workersPlanFor } from './play.mjs';

// A plan depends on the exports that it finds, so these must include all that package.mjs loads.
const chartmesh = { ...durable, ...machine, reply, createSimulation, seededRandom, xstate };
const [first, last] = process.argv.slice(2).map(Number);
const planner = {
  whole: planFor,
  recovery: recoveryPlanFor,
  shares: sharesPlanFor,
  workers: workersPlanFor,
}[process.argv[4]];
for (let seed = first; seed <= last; seed += 1) {
  const plan = planner(chartmesh, seed);
  const { findings } = judge(plan, await play(chartmesh, plan, seed));
  if (findings.length === 0) continue;
  // One finding of each rule suffices, and a bug may cause thousands.
  const byRule = new Map(findings.map(({ rule, detail }) => [rule, detail.slice(0, 400)]));
  console.log(JSON.stringify({ seed, findings: [...byRule] }));
  break;
}
