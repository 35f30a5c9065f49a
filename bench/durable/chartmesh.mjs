// A node that serves orders as entities.
import pg from 'pg';
import * as xstate from 'xstate';
import {
  defineKind,
  entities,
  LocalCluster,
  postgresStore,
  reply,
  systemPorts,
} from '../support/build.mjs';
import { runCommands } from './commands.mjs';
import { Load, PATIENCE } from './load.mjs';
import { orderMachine } from './order.mjs';

/** The number of orders that `fill` creates concurrently. */
const FILLERS = 500;

const order = orderMachine(xstate, reply);
const cluster = new LocalCluster({ ...systemPorts(), allowPortZero: true });
let orders;
const load = new Load((key, cents) => orders.get(key).ask({ type: 'pay', cents }, PATIENCE));

runCommands({
  async start(config, { postgres, idleMs }) {
    await cluster.start({ ...config, store: postgresStore(new pg.Pool(postgres)) });
    // With `input`, the first event creates an order, as it does in the compared programs.
    const kind = defineKind({ name: 'orders', machine: order, input: () => undefined, idleMs });
    orders = entities(cluster, kind);
    await orders.started;
    return cluster.getLocalNodeId();
  },
  stop: () => cluster.stop(),
  /**
   * Creates the orders numbered `from` up to `to`, for at most `ms`. They then sleep until they are
   * paid or their 30-day timer fires. Returns the number after the last one created.
   */
  async fill(from, to, ms) {
    const until = performance.now() + ms;
    let next = from;
    const create = async () => {
      while (next < to && performance.now() < until) {
        const number = next;
        next += 1;
        await orders.create(`s${number}`, undefined, PATIENCE);
      }
    };
    await Promise.all(Array.from({ length: FILLERS }, create));
    return next;
  },
  heapBytes() {
    globalThis.gc();
    return process.memoryUsage().heapUsed;
  },
  usedMs() {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000;
  },
  run: (callers, ms) => load.run(callers, ms),
});
