// Jobs under `perNode`: waits in virtual time beside an ideal shared queue, and the CPU time of
// three processes and PostgreSQL beside a limit for the whole cluster.
//   node bench/workers/run.mjs [--only waits|cpu] [--seeds 10] [--jobs 1000] [--rounds 6]
import { setTimeout as sleep } from 'node:timers/promises';
import { withProcesses } from '../../campaigns/support/fleet.mjs';
import { readOptions, text, whole } from '../../campaigns/support/options.mjs';
import { onServer } from '../durable/server.mjs';
import { judged, showGoals } from '../support/goals.mjs';
import { machine } from '../support/machine.mjs';
import { cpuMsOf, postmasterOf } from '../support/process-usage.mjs';
import { median } from '../support/rounds.mjs';
import { backlogMs, meanWaitMs } from './simulated.mjs';

const PARTS = { waits, cpu };
const NODES = ['a', 'b', 'c'];
const LIMITS = { node: { perNode: 10 }, cluster: { concurrency: 10 * NODES.length } };
const CONFIG = {
  host: '127.0.0.1',
  port: 0,
  clusterSecret: 'the secret of a benchmark of workers',
};
const WARM_UP_ROUNDS = 2;
const BALANCE_MS = 4_000;
const POLL_MS = 100;
const LIMIT_MS = 300_000;

const { only, seeds, jobs, rounds } = readOptions({
  only: text(undefined, 'waits or cpu', (name) => Object.hasOwn(PARTS, name)),
  seeds: whole(10),
  jobs: whole(1_000),
  rounds: whole(6),
});
const sum = (numbers) => numbers.reduce((total, each) => total + each, 0);
const rangeOf = (ratios) => ({ from: Math.min(...ratios), to: Math.max(...ratios) });
for (const part of only ? [only] : Object.keys(PARTS)) showGoals(await PARTS[part]());

async function waits() {
  const goals = [];
  for (const [what, play, atMost] of [
    ['mean wait at 70 % load', meanWaitMs, 1.3],
    ['backlog on unequal workers', backlogMs, 1.1],
  ]) {
    const all = [];
    for (let seed = 1; seed <= seeds; seed += 1) all.push(await play(seed));
    const mean = (name) => Math.round(sum(all.map((each) => each[name])) / seeds);
    console.log(`${what}: ${mean('measured')} ms, ideally ${mean('ideal')} ms`);
    const range = rangeOf(all.map(({ measured, ideal }) => measured / ideal));
    const found = { measured: mean('measured') / mean('ideal'), ...range };
    goals.push(judged(`${what} / ideal queue`, found, { atMost, isCount: true }));
  }
  return goals;
}

async function cpu() {
  const rows = await onServer((server) => withProcesses((boot) => cpuMsPerJob(server, boot)));
  console.table(rows);
  console.log(JSON.stringify(machine()));
  const ratios = rows.map(({ node, cluster }) => node / cluster);
  const found = { measured: median(ratios), ...rangeOf(ratios) };
  return [judged('CPU time of an empty job, perNode / concurrency', found, { atMost: 1 })];
}

/** Both limits run in the same processes, and alternate in going first. */
async function cpuMsPerJob(server, boot) {
  const nodes = NODES.map((name) => boot(name, new URL('node.mjs', import.meta.url)));
  for (const [at, node] of nodes.entries())
    await node.ask('start', { ...CONFIG, nodeName: NODES[at] }, server.options, LIMITS);
  await sleep(BALANCE_MS);
  const total = async (command) => sum(await Promise.all(nodes.map((node) => node.ask(command))));
  const usedMs = async () => (await total('cpuMs')) + cpuMsOf(postmasterOf(server));
  const rows = [];
  let expected = 0;
  for (let round = 0; round < WARM_UP_ROUNDS + rounds; round += 1) {
    rows.push({});
    for (const name of round % 2 === 0 ? ['node', 'cluster'] : ['cluster', 'node']) {
      const [before, deadline] = [await usedMs(), performance.now() + LIMIT_MS];
      expected += jobs;
      await nodes[0].ask('add', name, round, jobs);
      while ((await total('calls')) < expected && performance.now() < deadline)
        await sleep(POLL_MS);
      // The last outputs have yet to be stored.
      await sleep(POLL_MS);
      const calls = await total('calls');
      if (calls !== expected) throw new Error(`${calls} calls for ${expected} jobs`);
      rows[round][name] = Number((((await usedMs()) - before) / jobs).toFixed(3));
    }
  }
  return rows.slice(WARM_UP_ROUNDS);
}
