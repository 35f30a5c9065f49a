// Measures the cost of each node as a full mesh grows: local processes, and simulated nodes.
//   node bench/membership/growth.mjs [--processes 10,50,100] [--simulated 10,50,100,200]
//     [--idle-seconds 15] [--json file]
import { writeFileSync } from 'node:fs';
import { setTimeout as wait } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { run } from '../../harness/child-process.mjs';
import { readOptions, text, whole } from '../../harness/options.mjs';
import { machine } from '../support/machine.mjs';
import { median } from '../support/rounds.mjs';
import { BenchNode, endFleet, latest, startFleet } from './fleet.mjs';

/**
 * The number of nodes that join at the same time. With more, a command to a child process would
 * time out.
 */
const BATCH = 5;
/** Long enough for new nodes to check their advertised addresses. */
const SETTLE_MS = 3_000;
const NAMES = 5;
const SECRET = 'a benchmark secret of 32 bytes!!';
const SIMULATED = fileURLToPath(new URL('simulated.mjs', import.meta.url));

const isSizes = (value) => /^(?:|\d+(?:,\d+)*)$/.test(value);
const sizes = (fallback) => text(fallback, 'rising numbers with commas, or nothing', isSizes);
const { processes, simulated, json, ...rest } = readOptions({
  processes: sizes('10,50,100'),
  simulated: sizes('10,50,100,200'),
  'idle-seconds': whole(15, { max: 3_600 }),
  json: text(undefined, 'the name of a file', (name) => name !== ''),
});
const idleMs = rest['idle-seconds'] * 1_000;
const numbersIn = (list) => list.split(',').filter(Boolean).map(Number);

const results = { machine: machine(), processes: [], simulated: [] };
await measureProcesses(numbersIn(processes));
for (const size of numbersIn(simulated)) results.simulated.push(await simulate(size));

console.log('\nProcesses, for each node');
console.table(results.processes);
console.log('Simulated, for each node');
console.table(results.simulated);
if (json) writeFileSync(json, `${JSON.stringify(results, null, 2)}\n`);
else console.log(JSON.stringify(results));

/** One cluster grows from size to size. */
async function measureProcesses(wanted) {
  if (wanted.length === 0) return;
  const { nodes, id } = await startFleet(2, { clusterSecret: SECRET });
  const join = (count) => joined(nodes, count, { clusterSecret: SECRET, seeds: [id] });
  try {
    for (const size of wanted) {
      while (nodes.length < size) await join(Math.min(BATCH, size - nodes.length));
      await wait(SETTLE_MS);
      const row = { nodes: size, ...(await idle(nodes)), nameMs: await named(nodes) };
      const before = await usageOf(nodes);
      row.joinMs = round(await join(1));
      const newcomer = nodes.at(-1);
      const after = await usageOf(nodes);
      row.joinCpuMs = round(after.at(-1).cpuMs - newcomer.idleCpuMs);
      const others = before.map(({ cpuMs }, index) => after[index].cpuMs - cpuMs);
      row.joinCpuMsOfOthers = round(median(others));
      results.processes.push(row);
      console.log(JSON.stringify(row));
    }
  } finally {
    await endFleet(nodes);
  }
}

/** Adds nodes, and returns the time in ms until all know each other. */
async function joined(nodes, count, config) {
  const fresh = Array.from({ length: count }, (_, n) => new BenchNode(`n${nodes.length + n}`));
  nodes.push(...fresh);
  await Promise.all(fresh.map((node) => node.message(({ type }) => type === 'ready')));
  for (const node of fresh) node.idleCpuMs = (await node.ask('usage', {}, 'usage')).cpuMs;
  const base = { host: '127.0.0.1', port: 0, ...config };
  const starts = await Promise.all(
    fresh.map((node) =>
      node.ask('start', { config: { ...base, nodeName: node.name } }, 'starting'),
    ),
  );
  const isMet = ({ type, count: met }) => type === 'connected' && met === nodes.length - 1;
  return latest(await Promise.all(nodes.map((node) => node.message(isMet)))) - latest(starts);
}

async function idle(nodes) {
  const before = await usageOf(nodes);
  await wait(idleMs);
  const after = await usageOf(nodes);
  const seconds = (after[0].at - before[0].at) / 1_000;
  const each = (field) =>
    after.reduce((sum, use, index) => sum + use[field] - before[index][field], 0) /
    (nodes.length * seconds);
  return {
    rssMiB: round(median(after.map(({ rssBytes }) => rssBytes)) / 2 ** 20),
    cpuPercent: round(each('cpuMs') / 10),
    bytesPerSecond: Math.round(each('bytesOut')),
  };
}

/** The time in ms until all nodes know a new name. */
async function named(nodes) {
  const times = [];
  for (let number = 0; number < NAMES; number += 1) {
    const name = `name ${nodes.length} ${number}`;
    const [first, ...others] = nodes;
    await Promise.all(others.map((node) => node.ask('await', { name }, 'awaiting')));
    const known = others.map((node) =>
      node.message(({ type, name: found }) => type === 'known' && found === name),
    );
    const { at } = await first.ask('name', { name }, 'naming');
    times.push(latest(await Promise.all(known)) - at);
  }
  return round(median(times));
}

async function simulate(size) {
  const { status, stdout } = await run(process.execPath, ['--expose-gc', SIMULATED, size], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  if (status !== 0) throw new Error(`${size} simulated nodes ended with ${status}`);
  console.log(stdout.trim());
  return JSON.parse(stdout);
}

function usageOf(nodes) {
  return Promise.all(nodes.map((node) => node.ask('usage', {}, 'usage')));
}

function round(value) {
  return Math.round(value * 10) / 10;
}
