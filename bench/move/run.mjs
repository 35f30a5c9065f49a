// Measures `chartmesh move` between two PostgreSQL servers of this machine. A node stores one
// finished order with its history and an index, and SQL copies its rows. The CPU time needs Linux.
//   node bench/move/run.mjs [--entities 1000000]
import { fileURLToPath } from 'node:url';
import pg from 'pg';
import { createMachine } from 'xstate';
import { defineKind, entities, postgresStore } from '../../dist/durable/index.js';
import { createCluster } from '../../dist/index.js';
import { run as runProgram } from '../../harness/child-process.mjs';
import { freePort } from '../../harness/free-port.mjs';
import { readOptions, whole } from '../../harness/options.mjs';
import { usageOf } from '../capacity/usage.mjs';
import { onServer } from '../durable/server.mjs';
import { machine } from '../support/machine.mjs';

const MAIN = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url));
const TABLES = ['chartmesh_entity', 'chartmesh_field', 'chartmesh_history'];
const STEPS = ['reserve', 'charge', 'ship'];
/** Makes the command print its own CPU time and memory as its last line. */
const PRINT_USAGE = `data:text/javascript,process.on('exit', () => console.log(JSON.stringify(process.resourceUsage())))`;

const options = readOptions({ entities: whole(1_000_000, { min: 1, max: 50_000_000 }) });

const kind = defineKind({
  name: 'orders',
  machine: createMachine({
    context: { customer: 'ann' },
    initial: 'new',
    states: {
      new: { on: { reserve: 'reserved' } },
      reserved: { on: { charge: 'charged' } },
      charged: { on: { ship: 'shipped' } },
      shipped: { type: 'final' },
    },
  }),
  history: { keepMs: 365 * 86_400_000 },
  index: { customer: ({ context }) => context.customer },
});

await onDatabase((source) => onDatabase((target) => measure(source, target)));

async function measure(source, target) {
  await onNode(source, async (orders) => {
    const order = await orders.create('real');
    for (const type of STEPS) await order.ask({ type }, { timeoutMs: 60_000 });
  });
  await multiply(source.client, options.entities - 1);
  const rows = await rowsIn(source);

  console.error(`Moving ${rows.toLocaleString('en')} rows`);
  const usage = () => Promise.all([source, target].map((end) => usageOf(end.server, end.client)));
  const [before, startedAt] = [await usage(), performance.now()];
  const move = ['move', 'orders', '--store', source.url, '--to', target.url, '--yes'];
  const { status, stdout, stderr } = await runProgram(process.execPath, [
    ...['--import', PRINT_USAGE, MAIN],
    ...move,
  ]);
  const [elapsedMs, after] = [performance.now() - startedAt, await usage()];
  if (status !== 0) throw new Error(`the move has failed: ${stdout}${stderr}`);

  const command = JSON.parse(stdout.trim().split('\n').at(-1));
  const cpuMs = {
    command: (command.userCPUTime + command.systemCPUTime) / 1_000,
    source: after[0].cpuMs - before[0].cpuMs,
    target: after[1].cpuMs - before[1].cpuMs,
  };
  const seconds = (ms) => `${(ms / 1_000).toFixed(1)} s`;
  console.log(`${options.entities} entities in ${rows} rows: ${seconds(elapsedMs)} elapsed`);
  for (const [name, ms] of Object.entries(cpuMs)) console.log(`CPU, ${name}: ${seconds(ms)}`);
  console.log(`CPU, all: ${seconds(cpuMs.command + cpuMs.source + cpuMs.target)}`);
  console.log(`peak memory of the command: ${Math.round(command.maxRSS / 1_024)} MiB`);
  const { rows: versions } = await source.client.query('show server_version');
  console.log(JSON.stringify({ ...machine(), postgres: versions[0].server_version }));

  same([await rowsIn(source), await rowsIn(target)], [0, rows]);
  await onNode(target, async (orders) => {
    const history = await orders.get('real').history();
    same(
      history.map(({ event }) => event.type),
      ['xstate.init', ...STEPS],
    );
  });
}

/** Keys grow with `n`, so that the rows are appended to each index. */
async function multiply(client, copies) {
  const changed = { key: `'o' || (100000000 + n)`, shard: 'n % 256' };
  for (const table of TABLES) {
    const real = `select * from ${table} where kind = 'orders' and key = 'real'`;
    const names = (await client.query(real)).fields.map(({ name }) => name);
    await client.query(`insert into ${table} select ${names.map((name) => changed[name] ?? name)}
      from generate_series(1, ${copies}) n cross join (${real}) e`);
  }
  // In a real database, autovacuum and the checkpointer would long since have processed rows this
  // old.
  await client.query('vacuum analyze');
  await client.query('checkpoint');
}

async function rowsIn({ client }) {
  const counts = TABLES.map((table) => `(select count(*) from ${table} where kind = 'orders')`);
  const { rows } = await client.query(`select ${counts.join(' + ')} as count`);
  return Number(rows[0].count);
}

function onDatabase(work) {
  return onServer(async (server) => {
    const client = new pg.Client(server.options);
    await client.connect();
    const url = `postgres://test@/postgres?host=${server.options.host}`;
    await work({ server, client, url }).finally(() => client.end());
  });
}

async function onNode({ url }, work) {
  const cluster = createCluster();
  await cluster.start({ store: postgresStore(url), host: '127.0.0.1', port: await freePort() });
  try {
    const orders = entities(cluster, kind);
    await orders.started;
    await work(orders);
  } finally {
    await cluster.stop();
  }
}

function same(found, expected) {
  if (`${found}` !== `${expected}`) throw new Error(`found ${found} in place of ${expected}`);
}
