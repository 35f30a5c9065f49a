// Measures large work on PostgreSQL: the CPU time for each item of a long fan-out beside a short
// one, and the server's CPU time for a workflow with a large context beside the last release.
//   node bench/large/run.mjs [--only fan-out] [--items 10000] [--rounds 5] [--workflows 200]
//     [--kilobytes 100]
import pg from 'pg';
import { withProcesses } from '../../harness/fleet.mjs';
import { readOptions, text, whole } from '../../harness/options.mjs';
import { LAST_RELEASE } from '../../harness/release.mjs';
import { usageOf } from '../capacity/usage.mjs';
import { onServer } from '../durable/server.mjs';
import { judged, showGoals } from '../support/goals.mjs';
import { machine } from '../support/machine.mjs';
import { hasRelease, releaseDist } from '../support/release.mjs';
import { median } from '../support/rounds.mjs';

const MAX_ITEM_RATIO = 1.5;
const MAX_CONTEXT_RATIO = 1.1;
const PARTS = { 'fan-out': fanOut, context };

const { only, items, rounds, workflows, kilobytes } = readOptions({
  only: text(undefined, Object.keys(PARTS).join(', '), (part) => Object.hasOwn(PARTS, part)),
  /** The children of the long fan-out. The short one has a tenth of them. */
  items: whole(10_000, { min: 100, max: 30_000 }),
  rounds: whole(5, { max: 100 }),
  /** How many workflows each build runs in a round. */
  workflows: whole(200, { min: 10, max: 2_000 }),
  kilobytes: whole(100, { max: 500 }),
});

const goals = [];
for (const part of only ? [only] : Object.keys(PARTS)) goals.push(...(await PARTS[part]()));
console.log(JSON.stringify(machine()));
showGoals(goals);

/**
 * Runs `measure` on a new server. Its argument starts a node with a database of its own, and
 * resolves to a function that has the node process `count` items and returns the cost of each.
 */
function withNodes(measure) {
  return onServer(async (server) => {
    const client = new pg.Client(server.options);
    await client.connect();
    const start = async (boot, database, file, before) => {
      await client.query(`create database ${database}`);
      const node = boot(database, new URL(file, import.meta.url), before);
      await node.start({ nodeName: 'bench' }, { postgres: { ...server.options, database } });
      return async (count, ...args) => {
        const from = await usageOf(server, client);
        const nodeMs = await node.ask('run', count, ...args);
        const to = await usageOf(server, client);
        return {
          nodeMs: nodeMs / count,
          serverMs: (to.cpuMs - from.cpuMs) / count,
          walKb: (to.walBytes - from.walBytes) / count / 1_000,
        };
      };
    };
    try {
      return await withProcesses((boot) => measure((...args) => start(boot, ...args)));
    } finally {
      await client.end();
    }
  });
}

function shown({ nodeMs, serverMs, walKb }) {
  return {
    'node cpu ms': nodeMs.toPrecision(3),
    'PostgreSQL cpu ms': serverMs.toPrecision(3),
    'WAL kB': walKb.toPrecision(3),
  };
}

function fanOut() {
  return withNodes(async (start) => {
    const run = await start('jobs', 'fan-out.mjs');
    const few = Math.round(items / 10);
    const cpuOf = ({ nodeMs, serverMs }) => nodeMs + serverMs;
    const [rows, found] = [[], []];
    for (const child of ['step', 'entity']) {
      await run(few, child);
      // The short job runs last, so that it is not the one that pays for compiling the code.
      const [long, short] = [await run(items, child), await run(few, child)];
      rows.push({ child, items, ...shown(long) }, { child, items: few, ...shown(short) });
      const says = `CPU time for each ${child} of ${items} / of ${few}`;
      const measured = cpuOf(long) / cpuOf(short);
      found.push(judged(says, { measured }, { atMost: MAX_ITEM_RATIO }));
    }
    console.table(rows);
    return found;
  });
}

function context() {
  if (!hasRelease()) return [];
  const dist = releaseDist();
  return withNodes(async (start) => {
    const today = await start('today', 'context.mjs');
    const released = await start('released', 'context.mjs', ['env', `BENCH_DIST=${dist}`]);
    for (const run of [today, released]) await run(Math.ceil(workflows / 4), kilobytes);
    const [rows, ratios] = [[], []];
    for (let round = 1; round <= rounds; round += 1) {
      const [own, base] = [await today(workflows, kilobytes), await released(workflows, kilobytes)];
      rows.push(
        { round, build: 'today', ...shown(own) },
        { round, build: LAST_RELEASE, ...shown(base) },
      );
      ratios.push(own.serverMs / base.serverMs);
    }
    console.table(rows);
    const ratio = { measured: median(ratios), from: Math.min(...ratios), to: Math.max(...ratios) };
    const says = `PostgreSQL's CPU time for a workflow of ${kilobytes} kB / ${LAST_RELEASE}`;
    return [judged(says, ratio, { atMost: MAX_CONTEXT_RATIO, ofRelease: true })];
  });
}
