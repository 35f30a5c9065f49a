// Measures what an event and an order cost the database server, and prints the tables of
// README.md. The loads are those of bench/durable and bench/workflows.
//   node bench/capacity/run.mjs [--rounds 3] [--ms 3000]
import pg from 'pg';
import { withProcesses } from '../../harness/fleet.mjs';
import { readOptions, whole } from '../../harness/options.mjs';
import { onServer } from '../durable/server.mjs';
import { machine } from '../support/machine.mjs';
import { median } from '../support/rounds.mjs';
import { storageOf, usageOf } from './usage.mjs';

const CALLERS = [1, 10, 100];
/** The server that the last row of the first table extrapolates to. */
const [CORES, LOAD] = [16, 0.5];

const { rounds, ms } = readOptions({
  rounds: whole(3, { max: 100 }),
  /** A shorter round would use too few of the 10 ms ticks in which Linux counts CPU time. */
  ms: whole(3_000, { min: 1_000, max: 30_000 }),
});

const events = await measure('../durable/chartmesh.mjs');
const orders = await measure('../workflows/chartmesh.mjs');
const { bytes, entities, entries } = orders.storage;

const inMs = ({ cpuMs }) => `${rounded(cpuMs)} ms`;
const extrapolated = ({ cpuMs }) => rounded((CORES * LOAD * 1_000) / cpuMs);
printTable([
  ['', ...CALLERS.map((count) => (count === 1 ? '1 caller' : `${count} callers`))],
  ['server CPU time of an event', ...events.costs.map(inMs)],
  ['server CPU time of an order', ...orders.costs.map(inMs)],
  [`orders/s of ${CORES} half-busy cores, extrapolated`, ...orders.costs.map(extrapolated)],
]);
printTable([
  ['', 'measured'],
  ['WAL of an event', inKb(events.costs.at(-1).walBytes)],
  ['WAL of an order', inKb(orders.costs.at(-1).walBytes)],
  [`a kept order with ${rounded(entries / entities)} history entries`, inKb(bytes / entities)],
  ['connections of a node under load', String(Math.max(events.connections, orders.connections))],
]);
console.log(JSON.stringify({ ...machine(), postgres: orders.version, orders: entities }));

/** Runs one node on a new server. `costs` has the medians for each number of callers. */
function measure(file) {
  return onServer(async (server) => {
    const client = new pg.Client(server.options);
    await client.connect();
    try {
      const all = await withProcesses(async (boot) => {
        const node = boot('node', new URL(file, import.meta.url));
        await node.start({}, { postgres: server.options });
        return runRounds(node, () => usageOf(server, client));
      });
      const { rows } = await client.query('show server_version');
      return {
        costs: CALLERS.map((count) => mediansOf(all.filter(({ callers }) => callers === count))),
        connections: Math.max(...all.map(({ connections }) => connections)),
        storage: await storageOf(client),
        version: rows[0].server_version,
      };
    } finally {
      await client.end();
    }
  });
}

async function runRounds(node, usage) {
  const all = [];
  // Round 0 is the warm-up.
  for (let round = 0; round <= rounds; round += 1) {
    for (const callers of CALLERS) {
      const before = await usage();
      const { count } = await node.ask('run', callers, ms);
      const after = await usage();
      const cpuMs = (after.cpuMs - before.cpuMs) / count;
      const walBytes = (after.walBytes - before.walBytes) / count;
      const { connections } = after;
      if (round > 0) all.push({ callers, cpuMs, walBytes, connections });
    }
  }
  return all;
}

function mediansOf(runs) {
  const of = (figure) => median(runs.map((run) => run[figure]));
  return { cpuMs: of('cpuMs'), walBytes: of('walBytes') };
}

function rounded(value) {
  return value.toLocaleString('en', { maximumSignificantDigits: 2 });
}

function inKb(count) {
  return `${rounded(count / 1_000)} kB`;
}

function printTable([head, ...rows]) {
  const widths = head.map((_, at) => Math.max(...[head, ...rows].map((row) => row[at].length)));
  const line = (cells) => `| ${cells.map((cell, at) => cell.padEnd(widths[at])).join(' | ')} |`;
  const rule = widths.map((width) => '-'.repeat(width));
  console.log(`${[head, rule, ...rows].map(line).join('\n')}\n`);
}
