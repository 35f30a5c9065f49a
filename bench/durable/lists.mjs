// What `list` and `count` cost among a million entities, beside one plain scan of their table.
// A node stores one order in each state, and SQL copies these with other keys, times and values.
// Processor time is that of the node and the database together, and needs Linux.
//   node bench/durable/lists.mjs [--entities 1000000] [--rounds 5] [--only sqlite] [--data jobs]
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import pg from 'pg';
import { createMachine } from 'xstate';
import { defineKind, entities, postgresStore, sqliteStore } from '../../dist/durable/index.js';
import { LocalCluster, systemPorts } from '../../dist/parts.js';
import { readOptions, text, whole } from '../../harness/options.mjs';
import { PostgresServer } from '../../harness/postgres-server.mjs';
import { short } from '../support/rounds.mjs';
import { measureClearing } from './clearing.mjs';
import {
  consolePage,
  fillJobs,
  jobKind,
  storeTemplates,
  timeJobs,
  withoutDue,
} from './job-lists.mjs';

const STORES = { postgres: onPostgres, sqlite: onSqlite };
const DATA = {
  orders: measureOrders,
  jobs: (database) => measureJobs(database, COUNT, false),
  'tenth-of-jobs': (database) => measureJobs(database, Math.floor(COUNT / 10), false),
  'worst-jobs': (database) => measureJobs(database, COUNT, true),
};
const PARTS = [...Object.keys(DATA), 'clearing'];

const { rounds, only, data, ...values } = readOptions({
  entities: whole(1_000_000, { min: 100_000, max: 10_000_000 }),
  rounds: whole(5, { max: 100 }),
  only: text(undefined, 'postgres, sqlite', (name) => Object.hasOwn(STORES, name)),
  data: text(undefined, PARTS.join(', '), (name) => PARTS.includes(name)),
});
const COUNT = values.entities;
const NOW = Date.now();
const PATIENT = { timeoutMs: 600_000 };

const machine = createMachine({
  context: { customer: 'c0', shop: 's0', note: 'x'.repeat(200) },
  initial: 'open',
  states: { open: { on: { pay: 'paid', close: 'closed' } }, paid: {}, closed: { type: 'final' } },
});
const index = { customer: ({ context }) => context.customer, shop: ({ context }) => context.shop };

/**
 * Order n is n seconds younger than the first. One in 10,000 is open, the last 1 % are paid, and
 * all others are closed. One in 20,000 has halted. A customer has ten orders, and a shop has half.
 */
const fill = (json) => [
  `with recursive numbers (n) as (select 1 union all select n + 1 from numbers where n < ${COUNT})
  insert into chartmesh_entity
    (cluster, kind, key, shard, state, since, halted, version, tag, body, status, revision, fields)
  select cluster, kind, 'o' || (100000000 + n), n % 256, state, ${NOW} - (${COUNT} - n) * cast(1000 as bigint),
    case when n % 20000 = 0 then 'a bug' end, version, n, body,
    case when n % 20000 = 0 then 'halted' else status end, revision,
    cast('{"*":"customer,shop","customer":"\\"c' || (n % ${Math.floor(COUNT / 10)})
      || '\\"","shop":"\\"s' || (n % 2) || '\\""}' as ${json})
  from numbers cross join (select * from chartmesh_entity limit 3) e
  where e.key = case when n % 10000 = 0 then 'open' when n > ${COUNT * 0.99} then 'paid' else 'closed' end`,
  ...['customer', 'shop'].map(
    (field) => `insert into chartmesh_field
    select cluster, kind, '${field}', fields ->> '${field}', key from chartmesh_entity
    where key like 'o1%' order by 4, 5`,
  ),
];

const MIDDLE = `o${100_000_000 + COUNT / 2}`;
const CASES = [
  ['list', 'no condition, from the middle', { after: MIDDLE }],
  ['list', 'state of 0.01 %', { in: 'open' }],
  ['list', 'state of 1 %, all with late keys', { in: 'paid' }],
  ['list', 'state of 99 %, from the middle', { in: 'closed', after: MIDDLE }],
  ['list', 'value of 10, state of 99 %', { in: 'closed', where: { customer: 'c7' } }],
  ['list', 'value of 50 %, state of 0.01 %', { in: 'open', where: { shop: 's0' } }],
  ['list', 'value of 50 %, from the middle', { where: { shop: 's1' }, after: MIDDLE }],
  ['list', 'halted', { status: 'halted' }],
  ['list', 'older than all but 50', { olderThanMs: (COUNT - 50) * 1_000 }],
  ['list', 'active: 1 %, with late keys', { status: 'active' }],
  ['count', 'value of 10', { where: { customer: 'c7' } }],
  ['count', 'state of 1 %', { in: 'paid' }],
  ['count', 'value of 50 %', { where: { shop: 's1' } }],
  ['count', 'all', {}],
];

for (const [title, measure] of Object.entries(DATA)) {
  if (data !== undefined && data !== title) continue;
  const table = {};
  for (const [name, on] of Object.entries(STORES)) {
    if (only !== undefined && only !== name) continue;
    for (const [row, ms, cpuMs] of await on(measure)) {
      table[row] = { ...table[row], [`${name} ms`]: ms, [`${name} cpu ms`]: cpuMs };
    }
  }
  console.log(title);
  console.table(table);
}
if ((data ?? 'clearing') === 'clearing' && only !== 'sqlite') await measureClearing();

/** Fills the table, and times a scan of it. `time` adds further results to `rows`. */
async function prepare({ run, tidy = () => {}, serverMs = () => 0 }, statements) {
  for (const statement of statements) await run(statement);
  await tidy();
  const rows = [];
  const cpuMs = async () => {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000 + (await serverMs());
  };
  const time = async (label, times, work, around = (timed) => timed()) => {
    const all = [];
    for (let round = 0; round < times; round += 1) {
      await around(async (given) => {
        const [cpuBefore, began] = [await cpuMs(), performance.now()];
        await work(given);
        all.push([performance.now() - began, (await cpuMs()) - cpuBefore]);
      });
    }
    const median = (at) => short(all.map((each) => each[at]).sort((a, b) => a - b)[times >> 1]);
    rows.push([label, median(0), median(1)]);
  };
  await time('plain SQL: one scan of the table', rounds, () =>
    run('select sum(revision) from chartmesh_entity'),
  );
  return { rows, time };
}

async function measureJobs(database, finished, isWorst) {
  await withKind(database.store, jobKind, storeTemplates);
  const { rows, time } = await prepare(database, fillJobs(finished, isWorst));
  await withKind(withoutDue(database.store), jobKind, (jobs) =>
    timeJobs(jobs, finished, (label, work) => time(label, rounds, work)),
  );
  // Each round gets a new node, so that it finds nothing in the caches.
  const onNewNode = (timed) =>
    withKind(withoutDue(database.store), jobKind, (_, cluster) => timed(cluster));
  await time('console: the page of the kind', rounds, consolePage, onNewNode);
  return rows;
}

async function measureOrders(database) {
  const { store, json } = database;
  await withOrders(store, index, async (orders) => {
    for (const key of ['open', 'paid', 'closed']) await orders.create(key, undefined, PATIENT);
    await orders.get('paid').ask({ type: 'pay' }, PATIENT);
    await orders.get('closed').ask({ type: 'close' }, PATIENT);
  });
  const { rows, time } = await prepare(database, fill(json));
  await withOrders(store, index, async (orders) => {
    await time('the first list by value ever', 1, () =>
      orders.list({ where: { shop: 's0' } }, PATIENT),
    );
    for (const [call, label, filter] of CASES) {
      await time(`${call}: ${label}`, rounds, async () => {
        const found = await orders[call](filter, PATIENT);
        if (!(found.length ?? found)) throw new Error(`${call} has found nothing for: ${label}`);
      });
    }
  });
  await withOrders(store, { ...index, note: () => null }, (orders) =>
    time('list: refused as outdated', rounds, async () => {
      const outcome = await orders.list({ where: { note: null } }, PATIENT).catch((error) => error);
      if (outcome.reason !== 'outdated') throw new Error(`not outdated: ${outcome}`);
    }),
  );
  return rows;
}

function withOrders(store, indexes, work) {
  return withKind(store, defineKind({ name: 'orders', machine, index: indexes }), work);
}

async function withKind(store, kind, work) {
  const cluster = new LocalCluster({ ...systemPorts(), allowPortZero: true });
  await cluster.start({ store, host: '127.0.0.1', port: 0 });
  try {
    const handle = entities(cluster, kind);
    await handle.started;
    await work(handle, cluster);
  } finally {
    await cluster.stop();
  }
}

async function onPostgres(work) {
  const server = await PostgresServer.start();
  const pool = new pg.Pool({ ...server.options, options: '-c max_parallel_workers_per_gather=0' });
  const run = (statement) => pool.query(statement);
  const tidy = () => run('vacuum analyze');
  /** The CPU time of each server process. A process that has ended keeps its last value. */
  const usedMs = new Map();
  const serverMs = async () => {
    const own = "select pid from pg_stat_activity where backend_type = 'client backend'";
    for (const { pid } of (await pool.query(own)).rows) {
      usedMs.set(pid, Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, 'utf8'), 10) / 1e6);
    }
    return [...usedMs.values()].reduce((sum, ms) => sum + ms, 0);
  };
  try {
    return await work({ store: postgresStore(pool), run, json: 'jsonb', tidy, serverMs });
  } finally {
    await pool.end();
    await server.stop();
  }
}

async function onSqlite(work) {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-lists-'));
  const file = join(folder, 'orders.db');
  const database = new DatabaseSync(file);
  try {
    const run = (statement) => database.exec(statement);
    return await work({ store: sqliteStore(file), run, json: 'text' });
  } finally {
    database.close();
    rmSync(folder, { recursive: true });
  }
}
