// A node for growth.mjs, whose orders have an index and a history.
import { randomInt } from 'node:crypto';
import pg from 'pg';
import * as xstate from 'xstate';
import { defineKind, entities, postgresStore } from '../../dist/durable/index.js';
import { reply } from '../../dist/machine.js';
import { LocalCluster, systemPorts } from '../../dist/parts.js';
import { median } from '../support/rounds.mjs';
import { runCommands } from './commands.mjs';
import { PATIENCE } from './load.mjs';
import { orderMachine } from './order.mjs';

const SAMPLES = 200;

const orderKind = defineKind({
  name: 'orders',
  machine: orderMachine(xstate, reply),
  index: { customer: () => 'new' },
  history: { keepMs: 86_400_000 },
});
const cluster = new LocalCluster({ ...systemPorts(), allowPortZero: true });
let orders;
let startMs;

const pay = (key) => orders.get(key).ask({ type: 'pay', cents: 1 }, PATIENCE);

async function timed(work) {
  const from = performance.now();
  await work();
  return performance.now() - from;
}

async function medianOf(work) {
  const times = [];
  for (let sample = 0; sample < SAMPLES; sample += 1) times.push(await timed(work));
  return median(times);
}

runCommands({
  async start(config, { postgres }) {
    startMs = await timed(async () => {
      await cluster.start({ ...config, store: postgresStore(new pg.Pool(postgres)) });
      orders = entities(cluster, orderKind);
      await orders.started;
    });
    return cluster.getLocalNodeId();
  },
  stop: () => cluster.stop(),
  startMs: () => startMs,
  async first(steps) {
    await orders.create('first');
    for (let step = 1; step < steps; step += 1) await pay('first');
  },
  /** Each ask wakes another order, and each list has the ten orders of a customer. */
  async sample(count) {
    const list = () => orders.list({ where: { customer: `c${randomInt(count / 10)}` } }, PATIENCE);
    return {
      askMs: await medianOf(() => pay(`o${randomInt(count)}`)),
      listMs: await medianOf(list),
    };
  },
  /** Returns the time until 200 random orders, which are spread over the shards, have answered. */
  reachAll: (count) =>
    timed(() => Promise.all(Array.from({ length: SAMPLES }, () => pay(`o${randomInt(count)}`)))),
});
