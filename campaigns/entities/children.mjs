// Orders run two child entities each, and half of them get `cancel`. Meanwhile each node is killed
// once, and a rolling deploy then replaces all of them:
//   node campaigns/entities/children.mjs [--orders 2000] [--nodes 3] [--record]
import pg from 'pg';
import { entities, postgresStore } from '../../dist/durable/index.js';
import { createCluster } from '../../dist/index.js';
import { timeNow, withProcesses } from '../../harness/fleet.mjs';
import { freePort } from '../../harness/free-port.mjs';
import { atLeast, exactly, unjudged } from '../../harness/goals.mjs';
import { flag, readOptions, whole } from '../../harness/options.mjs';
import { PostgresServer } from '../../harness/postgres-server.mjs';
import { report } from '../../harness/report.mjs';
import { pause } from './service.mjs';

const PROGRAM = new URL('children-node.mjs', import.meta.url);
/** Each caller waits for its answers, so the load adapts to a busy machine. */
const CALLERS = 50;
/** Cancellations and the ends of shipments are spread over this time, so that they race. */
const RACE_MS = 1_000;
const DAY_MS = 86_400_000;
/** Dates in the store are whole milliseconds. */
const ROUNDING_MS = 2;
/**
 * The timeout for a call, and for the end of all work. It is long enough even on a busy machine.
 */
const PATIENCE = { timeoutMs: 180_000 };

const options = readOptions({
  orders: whole(2_000, { min: 40, max: 1_000_000 }),
  nodes: whole(3, { max: 10 }),
  record: flag,
});

const server = await PostgresServer.start();
const pool = new pg.Pool(server.options);
const cluster = createCluster();
/** By order: the time at which its caller knew it to be cancelled. */
const cancelledBy = new Map();
const failures = [];
try {
  await withProcesses(run);
} finally {
  await cluster.stop();
  await pool.end();
  await server.stop();
}

async function run(boot) {
  const ports = new Map();
  const start = async (node) => {
    if (!ports.has(node.name)) ports.set(node.name, await freePort());
    await node.start({ port: ports.get(node.name) }, server.options);
  };
  const bootAll = (release) =>
    Array.from({ length: options.nodes }, (_, index) => boot(`${release}${index}`, PROGRAM));
  const [killed, olds, news] = ['old', 'old', 'new'].map(bootAll);
  await Promise.all([...killed, ...olds, ...news].map((node) => node.ask('load')));
  await Promise.all(killed.map(start));
  await cluster.start({ nodeName: 'asker', port: await freePort(), store: postgresStore(pool) });
  const orders = entities(cluster, { name: 'orders' });
  const shipments = entities(cluster, { name: 'shipments' });
  await orders.started;

  const disturbances = [
    ...killed.map((node, index) => () => node.end().then(() => start(olds[index]))),
    ...olds.map((old, index) => () => start(news[index]).then(() => old.leave())),
  ];
  const startedAt = timeNow();
  const running = [];
  for (const [index, disturb] of disturbances.entries()) {
    const [from, to] = [index, index + 1].map((phase) =>
      Math.round((phase * options.orders) / disturbances.length),
    );
    const begun = untilBusy(from + (to - from) / 3).then((count) => running.push(count));
    await Promise.all([begun.then(disturb), placeAll(orders, from, to, begun)]);
  }
  await until(async () => (await countUnfinished()) === 0);
  const tookMs = timeNow() - startedAt;

  const [parents, children] = await Promise.all([orders, shipments].map(contextsOf));
  const found = judge(parents, children);
  report({
    name: 'entities-children',
    title: 'Orders with two child entities run through cancellations, kills and a rolling deploy',
    seeds: null,
    rows: [
      exactly('calls that failed', 0, failures.length),
      exactly('orders', options.orders, parents.size),
      exactly('child entities', 2 * options.orders, children.size),
      exactly('unfinished entities and waiting messages', 0, await countUnfinished()),
      exactly('outputs lost, doubled or wrong', 0, found.wrongOutputs.length),
      exactly('uncancelled children of cancelled orders', 0, found.uncancelled.length),
      exactly('children cancelled twice or without a cause', 0, found.overcancelled.length),
      exactly('dead letters', 0, await count('chartmesh_dead')),
      atLeast('children running at each disturbance', 1, Math.min(...running)),
      atLeast('children that got their cancel', Math.floor(options.orders / 4), found.cancels),
      unjudged('orders that were cancelled', cancelledBy.size),
      unjudged('outputs that arrived', found.outputs),
      unjudged('from the first order to the end of all work', Math.round(tookMs / 1_000), 's'),
    ],
    notes: [failures, found.wrongOutputs, found.uncancelled, found.overcancelled].flatMap((list) =>
      list.slice(0, 5),
    ),
  });
}

/**
 * Waits until the children of `orders` orders exist, and returns the number of children that are
 * still active.
 */
async function untilBusy(orders) {
  await until(async () => (await countShipments()) >= 2 * orders);
  return until(() => countShipments(`status = 'active'`));
}

/** The first orders get `cancel` only after `begun`, so that a child runs at that time. */
async function placeAll(orders, from, to, begun) {
  let next = from;
  const call = async () => {
    while (next < to) {
      const number = next;
      next += 1;
      await place(orders, number, number < from + 4 && begun).catch((error) =>
        failures.push(String(error)),
      );
    }
  };
  await Promise.all(Array.from({ length: CALLERS }, call));
}

/**
 * Places an order. Every second order gets `cancel`. In every fourth, the second shipment takes a
 * day, so only the `cancel` can end it.
 */
async function place(orders, number, mayCancel) {
  const key = `o${number}`;
  const shipments = [0, 1].map((index) => ({
    key: `${key}.${index}`,
    input: { transitMs: index === 1 && number % 4 === 0 ? DAY_MS : Math.random() * RACE_MS },
  }));
  const order = await orders.create(key, { shipments }, PATIENCE);
  if (number % 2 === 1) return;
  await Promise.all([mayCancel, pause(Math.random() * RACE_MS)]);
  try {
    await order.ask({ type: 'cancel' }, PATIENCE);
    cancelledBy.set(key, Date.now());
  } catch (error) {
    if (error.reason !== 'finished') throw error;
  }
}

function judge(parents, children) {
  const found = { wrongOutputs: [], uncancelled: [], overcancelled: [], outputs: 0, cancels: 0 };
  for (const [key, { shipments, outputs, isCancelled }] of parents) {
    const own = shipments.flatMap((shipment) => children.get(shipment.key) ?? []);
    const note = (list) => list.push(`${key}: ${JSON.stringify({ outputs, isCancelled, own })}`);
    const arrived = own.filter(({ label }) => outputs.includes(label));
    if (arrived.length !== outputs.length || (!isCancelled && arrived.length !== 2)) {
      note(found.wrongOutputs);
    }
    found.outputs += arrived.length;
    for (const child of own) {
      const isAbandoned = isCancelled && !arrived.includes(child);
      // The `cancel` is stored together with the order's state, and a stored message runs before a
      // timer that is due later.
      const wasRunning = !(child.dueAt <= cancelledBy.get(key) + ROUNDING_MS);
      if (isAbandoned && wasRunning && child.cancels === 0) note(found.uncancelled);
      if (child.cancels > (isAbandoned ? 1 : 0)) note(found.overcancelled);
      found.cancels += child.cancels;
    }
  }
  return found;
}

async function contextsOf(kind) {
  const contexts = new Map();
  for (let after; ;) {
    const page = await kind.list({ after, limit: 1_000 }, PATIENCE);
    if (page.length === 0) return contexts;
    for (const { key, context } of page) contexts.set(key, context);
    after = page.at(-1).key;
  }
}

async function count(rows) {
  return Number((await pool.query(`select count(*) from ${rows}`)).rows[0].count);
}

function countShipments(condition = 'true') {
  return count(`chartmesh_entity where kind = 'shipments' and ${condition}`);
}

/**
 * Counts unfinished entities and inbox rows in one statement, because a write may move work from
 * one table to the other.
 */
function countUnfinished() {
  return count(`(select key from chartmesh_entity where status <> 'done'
    union all select key from chartmesh_inbox) as unfinished`);
}

/**
 * Polls until `isReached` is truthy, and returns its last result. It does not throw on a timeout,
 * since the report then shows what is missing.
 */
async function until(isReached) {
  const deadline = timeNow() + PATIENCE.timeoutMs;
  for (; ; await pause(50)) {
    const result = await isReached();
    if (result || timeNow() > deadline) return result;
  }
}
