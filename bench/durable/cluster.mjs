// Two nodes serve entities, most of which sleep, and this process sends asks to them. It measures
// the time until a sleeping entity answers, the longest waits while a node leaves or is killed, the
// memory of sleeping entities, and the cost of an idle node.
import pg from 'pg';
import { entities, postgresStore } from '../../dist/durable/index.js';
import { LocalCluster, systemPorts } from '../../dist/parts.js';
import { withProcesses } from '../../harness/fleet.mjs';
import { freePort } from '../../harness/free-port.mjs';
import { median } from '../support/rounds.mjs';
import { Load, PATIENCE } from './load.mjs';

const PROGRAM = new URL('chartmesh.mjs', import.meta.url);
const NODES = ['stays', 'goes'];
const SETTINGS = { host: '127.0.0.1', reconnectBaseDelayMs: 50, reconnectMaxDelayMs: 500 };
const IDLE_MS = 1_000;
const SHARDS = 256;
const WOKEN = 300;
const CALLERS = 100;
/** The time limit for creating the sleeping entities, so a slow machine gets fewer of them. */
const FILL_LIMIT_MS = 180_000;
/**
 * Entities are created in steps of this length, because each command to a child process has a
 * timeout.
 */
const FILL_STEP_MS = 30_000;
/** The longest wait until both nodes own an equal share of the shards. */
const SHARED_LIMIT_MS = 60_000;
/** How long the load runs around each stop or kill of a node. */
const LOAD_MS = 3_000;
const CHANGE_MS = 500;
const REST_MS = 8_000;
/** PostgreSQL counts the last statements of a connection up to 10 s later. */
const COUNTED_MS = 11_000;
/** The asking node renews its address each second, and reads the others. */
const ASKER_STATEMENTS_PER_SECOND = 2;

const mebibytes = (bytes) => bytes / 2 ** 20;
const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** @returns {Promise<object>} The figures, keyed by the part of the benchmark. */
export async function measureCluster({ server, sleepers, rounds, parts }) {
  const pool = new pg.Pool(server.options);
  // The server may end connections that nobody uses.
  pool.on('error', () => {});
  const cluster = new LocalCluster(systemPorts());
  try {
    return await withProcesses(async (boot) => {
      const ports = { asks: await freePort() };
      for (const name of NODES) ports[name] = await freePort();
      const configOf = (name) => ({ ...SETTINGS, nodeName: name, port: ports[name] });
      const nodes = {};
      const start = async (name) => {
        nodes[name] = boot(name, PROGRAM);
        await nodes[name].start(configOf(name), { postgres: server.options, idleMs: IDLE_MS });
      };
      await Promise.all(NODES.map(start));
      await cluster.start({ ...configOf('asks'), store: postgresStore(pool) });
      const orders = entities(cluster, { name: 'orders' });
      await orders.started;
      await shared(pool);

      const emptyBytes = await nodes.goes.ask('heapBytes');
      const count = await filled(nodes, sleepers);
      // Waits until all entities sleep.
      await pause(2 * IDLE_MS);
      const restart = async (end) => {
        await end(nodes.goes);
        await start('goes');
        await shared(pool);
      };
      const results = {};
      if (parts.includes('sleepers')) {
        // Measures the heap of a node that has run half of the entities before they slept, and then
        // that of a newly started node.
        const filledBytes = await nodes.goes.ask('heapBytes');
        const idle = await idleCost(pool, Object.values(nodes));
        const wakeMs = await waking(orders);
        await restart((node) => node.leave());
        const newBytes = await nodes.goes.ask('heapBytes');
        results.sleepers = {
          ...{ count, wakeMs, newMiB: mebibytes(newBytes - emptyBytes) },
          ...{ putToSleepMiB: mebibytes(filledBytes - emptyBytes), ...idle },
        };
      }
      if (parts.includes('moves')) {
        const waits = { leave: [], end: [] };
        for (let round = 0; round < rounds; round += 1) {
          for (const [way, found] of Object.entries(waits)) {
            await restart(async (node) => {
              found.push(await longestWait(orders, () => node[way]()));
            });
          }
        }
        const [handOverMs, takeOverMs] = Object.values(waits).map(median);
        results.moves = { sleepers: count, handOverMs, takeOverMs };
      }
      return results;
    });
  } finally {
    await cluster.stop();
    await pool.end();
  }
}

/** Creates entities on both nodes, within a time limit. Returns their number. */
async function filled(nodes, wanted) {
  const until = performance.now() + FILL_LIMIT_MS;
  const half = Math.ceil(wanted / NODES.length);
  const counts = await Promise.all(
    NODES.map(async (name, part) => {
      const from = part * half;
      let next = from;
      while (next < from + half && performance.now() < until) {
        next = await nodes[name].ask('fill', next, from + half, FILL_STEP_MS);
      }
      return next - from;
    }),
  );
  return counts.reduce((sum, count) => sum + count, 0);
}

/** Resolves once both nodes have a fair share of the shards. */
async function shared(pool) {
  const until = performance.now() + SHARED_LIMIT_MS;
  while (performance.now() < until) {
    const { rows } = await pool.query(
      `select count(*)::integer as shards from chartmesh_shard join chartmesh_life
       using (cluster, life) where kind = 'orders' and not gone group by life`,
    );
    const least = Math.min(...rows.map(({ shards }) => shards));
    if (rows.length === NODES.length && least > SHARDS / NODES.length - 2) return;
    await pause(50);
  }
  throw new Error(`no fair share for each node within ${SHARED_LIMIT_MS} ms`);
}

async function waking(orders) {
  const waits = [];
  for (let number = 0; number < WOKEN; number += 1) {
    const askedAt = performance.now();
    await orders.get(`s${number}`).ask({ type: 'pay', cents: 1 }, PATIENCE);
    waits.push(performance.now() - askedAt);
  }
  return median(waits);
}

/** Returns the longest duration of an ask while `change` stops or kills a node. */
async function longestWait(orders, change) {
  const load = new Load((key, cents) => orders.get(key).ask({ type: 'pay', cents }, PATIENCE));
  const keys = `${performance.now()}-`;
  const result = load.run(CALLERS, LOAD_MS, keys);
  await pause(CHANGE_MS);
  await change();
  return (await result).longestMs;
}

/**
 * Measures the statements and the CPU time of idle nodes. It reads the server's count of
 * transactions: each statement of a node is one, and the server's own count too.
 */
async function idleCost(pool, nodes) {
  await pool.query('alter system set autovacuum = off');
  await pool.query('select pg_reload_conf()');
  await pause(COUNTED_MS);
  const look = async () => {
    const { rows } = await pool.query(
      `select xact_commit::integer as count, clock_timestamp() as at
       from pg_stat_database where datname = current_database()`,
    );
    const used = await Promise.all(nodes.map((node) => node.ask('usedMs')));
    return { ...rows[0], usedMs: used.reduce((sum, ms) => sum + ms, 0) };
  };
  const from = await look();
  await pause(REST_MS);
  const to = await look();
  const seconds = (to.at - from.at) / 1_000;
  return {
    // Subtracts 1 for the query that has read the count.
    statementsPerSecond:
      ((to.count - from.count - 1) / seconds - ASKER_STATEMENTS_PER_SECOND) / nodes.length,
    cpuPercent: (to.usedMs - from.usedMs) / seconds / nodes.length / 10,
  };
}
