// A node whose orders use one optional feature, such as a history. Its cluster is named after the
// feature.
import { setTimeout as pause } from 'node:timers/promises';
import pg from 'pg';
import * as xstate from 'xstate';
import { defineKind, entities, postgresStore } from '../../dist/durable/index.js';
import { entity, reply } from '../../dist/machine.js';
import { LocalCluster, systemPorts } from '../../dist/parts.js';
import { runCommands } from './commands.mjs';
import { Load, PATIENCE } from './load.mjs';
import { orderMachine } from './order.mjs';

const DRAIN_MS = 100_000;

const machine = orderMachine(xstate, reply);
const report = xstate.sendTo(({ event }) => entity('sums', event.key), { type: 'pay', cents: 1 });
const FEATURES = {
  plain: {},
  history: { history: { keepMs: 86_400_000 } },
  // One value changes with each event.
  fields: { index: { cents: ({ context }) => context.cents, shop: () => 'main' } },
  feed: { feeds: ['invoices'] },
  'feed-insert': { feeds: ['invoices'] },
  'feed-batch': { feeds: ['invoices'] },
  message: { machine: orderMachine(xstate, reply, report) },
};

let pool;
let clusterName;
let orders;
const load = new Load((key, cents) => orders.get(key).ask({ type: 'pay', cents, key }, PATIENCE));

/**
 * Waits until the inbox is empty, because feed entries and messages count as done only when they
 * have been consumed.
 */
async function drained() {
  const text = 'select from chartmesh_inbox where cluster = $1 limit 1';
  const until = performance.now() + DRAIN_MS;
  while ((await pool.query(text, [clusterName])).rowCount > 0) {
    if (performance.now() > until) throw new Error('the inbox does not drain');
    await pause(20);
  }
}

function insertAll(entries, tx) {
  return tx.query('insert into batched_invoices select * from unnest($1::text[], $2::bigint[])', [
    entries.map(({ key }) => key),
    entries.map(({ seq }) => seq),
  ]);
}

runCommands({
  async start(config, { postgres, feature }) {
    pool = new pg.Pool(postgres);
    clusterName = feature;
    const cluster = new LocalCluster({ ...systemPorts(), allowPortZero: true });
    await cluster.start({ ...config, clusterName, store: postgresStore(pool) });
    const input = () => undefined;
    orders = entities(
      cluster,
      defineKind({ name: 'orders', machine, input, ...FEATURES[feature] }),
    );
    if (feature === 'feed') orders.feed('invoices', () => {});
    if (feature === 'feed-insert') {
      await pool.query('create table invoices (key text, seq bigint)');
      const text = 'insert into invoices values ($1, $2)';
      orders.feed('invoices', ({ key, seq }, tx) => tx.query(text, [key, seq]));
    }
    if (feature === 'feed-batch') {
      await pool.query('create table batched_invoices (key text, seq bigint)');
      orders.feed('invoices', insertAll, { batch: 500 });
    }
    if (feature === 'message') entities(cluster, defineKind({ name: 'sums', machine, input }));
    await orders.started;
    return '';
  },
  async run(callers, ms) {
    const [from, usedBefore] = [performance.now(), process.cpuUsage()];
    const result = await load.run(callers, ms);
    await drained();
    const { user, system } = process.cpuUsage(usedBefore);
    const perSecond = (1_000 * result.count) / (performance.now() - from);
    return { ...result, perSecond, cpuUs: (user + system) / result.count };
  },
});
