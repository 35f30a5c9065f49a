// What the console, the commands and the lists of active entities cost beside finished entities.
// A node stores one finished and 1,000 open orders, and SQL copies the finished one. With
// `--version 2`, a function migrates the orders, and the finished ones keep version 1.
//   node bench/finished/run.mjs [--small 100000] [--large 5000000] [--rounds 3] [--store sqlite]
import { fileURLToPath } from 'node:url';
import { createMachine } from 'xstate';
import { consoleHandler } from '../../dist/console/index.js';
import { check, defineKind, entities, migrateAll } from '../../dist/durable/index.js';
import { createCluster } from '../../dist/index.js';
import { run as runProgram } from '../../harness/child-process.mjs';
import { freePort } from '../../harness/free-port.mjs';
import { readOptions, text, whole } from '../../harness/options.mjs';
import { judged, showGoals } from '../support/goals.mjs';
import { median } from '../support/rounds.mjs';
import { DATABASES } from './databases.mjs';

const OPEN = 1_000;
const GOAL_MS = 1_000;
const PATIENT = { timeoutMs: 600_000 };
const MAIN = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url));

const options = readOptions({
  small: whole(100_000, { min: 20_000 }),
  large: whole(5_000_000, { min: 20_000, max: 50_000_000 }),
  rounds: whole(3, { max: 100 }),
  version: whole(1, { max: 2 }),
  store: text('postgres', 'postgres, sqlite', (name) => Object.hasOwn(DATABASES, name)),
});

const machine = createMachine({
  id: 'order',
  context: { customer: 'ann' },
  initial: 'open',
  states: { open: { on: { pay: 'paid' } }, paid: { type: 'final' } },
});
const first = { name: 'orders', machine, index: { customer: ({ context }) => context.customer } };
const second = { ...first, version: 2, migrate: { 1: (old) => old } };
const kind = defineKind(options.version === 1 ? first : second);

const ORDERS = 'machine?machine=entity:orders';
const VIEWS = {
  overview: 'overview',
  'a kind': ORDERS,
  'its open entities': `${ORDERS}&state=order.open`,
  'its active entities': `${ORDERS}&status=active`,
  'its finished entities': `${ORDERS}&state=order.paid`,
  'an entity': 'instance?machine=entity:orders&key=paid',
  'a search by an index': 'search?q=c100000007',
  'dead letters': 'dead-letters',
  feeds: 'feeds',
  limits: 'limits',
  cluster: 'cluster',
};

/** Each case checks its result, so that a quick failure cannot count as a quick answer. */
const CASES = [
  ...Object.entries(VIEWS).map(([name, path]) => [`console: ${name}`, (on) => view(on, path)]),
  ['`chartmesh ls`, with the start of its process', (on) => command(on, 'ls', /open +1000 /)],
  ['`chartmesh doctor`, likewise', (on) => command(on, 'doctor', /no problem/)],
  ["`list({ status: 'active' })`", ({ orders }) => page(orders, { status: 'active' })],
  ["`list({ in: 'open' })`", ({ orders }) => page(orders, { in: 'open' })],
  [
    "`count({ status: 'active' })`",
    async ({ orders }) => same(await orders.count({ status: 'active' }, PATIENT), OPEN),
  ],
  [
    '`check` with `skipFinished`',
    async ({ store }) => same((await check(kind, { store, skipFinished: true })).total, OPEN),
  ],
  [
    '`count()` of all entities',
    async ({ orders, size }) => same(await orders.count({}, PATIENT), size + OPEN),
  ],
];

await DATABASES[options.store](async ({ store, copy }) => {
  await onNode(store, defineKind(first), async ({ orders }) => {
    await (await orders.create('paid')).ask({ type: 'pay' });
    // The keys of the open orders come last, as they do if keys grow with time.
    await Promise.all(Array.from({ length: OPEN }, (_, n) => orders.create(`p${n}`)));
  });
  await onNode(store, kind, async ({ orders }) => {
    await migrateAll(kind, { store, skipFinished: true });
    // After a migration by function, the first list by state scans the kind once.
    await page(orders, { in: 'open' });
  });
  const sizes = [...new Set([options.small, options.large])].sort((a, b) => a - b);
  const columns = [];
  for (const [at, size] of sizes.entries()) {
    console.error(`Copying up to ${size.toLocaleString('en')} finished orders`);
    await copy(sizes[at - 1] ?? 1, size);
    columns.push(await measure(store, size));
  }
  printTable(sizes, columns);
  const slowest = Math.max(...columns.at(-1).slice(0, Object.keys(VIEWS).length));
  showGoals([judged('ms of the slowest view', { measured: slowest }, { atMost: GOAL_MS })]);
});

/** Each call gets a new node and console, so that it finds nothing in their caches. */
async function measure(store, size) {
  const medians = [];
  for (const [, run] of CASES) {
    const times = [];
    for (let round = 0; round < options.rounds; round += 1) {
      await onNode(store, kind, async (node) => {
        const startedAt = performance.now();
        await run({ ...node, store, size });
        times.push(performance.now() - startedAt);
      });
    }
    medians.push(median(times));
  }
  return medians;
}

async function onNode(store, served, work) {
  const cluster = createCluster();
  await cluster.start({ store, nodeName: 'shop', host: '127.0.0.1', port: await freePort() });
  try {
    const orders = entities(cluster, served);
    await orders.started;
    await work({ cluster, orders });
  } finally {
    await cluster.stop();
  }
}

async function view({ cluster }, path) {
  const ops = consoleHandler(cluster, { basePath: '/ops', user: () => ({ id: 'ann', may: [] }) });
  const answer = await (await ops(new Request(`http://localhost/ops/api/${path}`))).json();
  const { frame, view: shown } = answer;
  const isWhole = shown && !shown.page?.failure && !shown.failures?.length && frame.problems === 0;
  if (!isWhole) throw new Error(`${path} has failed: ${JSON.stringify(answer)}`);
}

async function command({ cluster }, name, expected) {
  const args = [MAIN, name, '--seed', `${cluster.getLocalNodeId()}`];
  const { status, stdout, stderr } = await runProgram(process.execPath, args);
  if (status !== 0 || !expected.test(stdout)) throw new Error(`${name}: ${stdout}${stderr}`);
}

async function page(orders, filter) {
  same((await orders.list(filter, PATIENT)).length, 100);
}

function same(found, expected) {
  if (found !== expected) throw new Error(`found ${found} entities in place of ${expected}`);
}

function printTable(sizes, columns) {
  const head = ['beside so many finished entities', ...sizes.map((n) => n.toLocaleString('en'))];
  const rows = CASES.map(([name], at) => [
    name,
    ...columns.map((times) => `${Math.round(times[at]).toLocaleString('en')} ms`),
  ]);
  const widths = head.map((_, at) => Math.max(...[head, ...rows].map((row) => row[at].length)));
  for (const row of [head, widths.map((width) => '-'.repeat(width)), ...rows]) {
    console.log(`| ${row.map((cell, at) => cell.padEnd(widths[at])).join(' | ')} |`);
  }
}
