// The node of `profile.mjs`. It runs one load, and sends its own profile to its parent.
import { Session } from 'node:inspector/promises';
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
import { orderKind } from '../workflows/order-kind.mjs';
import { Load, PATIENCE } from './load.mjs';
import { orderMachine } from './order.mjs';
import { serveQueue } from './queued-jobs.mjs';

const CALLERS = 100;
const BACKLOG = 5_000;
/** Long enough for V8 to compile most of the code that an event runs. */
const WARM_UP_MS = 8_000;

const { load, ms, postgres } = JSON.parse(process.argv[2]);
const cluster = new LocalCluster({ ...systemPorts(), allowPortZero: true });
const store = postgresStore(new pg.Pool(postgres));
await cluster.start({ nodeName: 'profiled', host: '127.0.0.1', port: 0, store, leaseMs: 60_000 });

/** Each returns a function that runs the load for some time, and resolves to its count. */
const LOADS = {
  ask() {
    const machine = orderMachine(xstate, reply);
    const orders = entities(
      cluster,
      defineKind({ name: 'orders', machine, input: () => undefined }),
    );
    const asks = new Load((key, cents) => orders.get(key).ask({ type: 'pay', cents }, PATIENCE));
    return async (forMs) => (await asks.run(CALLERS, forMs)).count;
  },
  workflow() {
    const orders = entities(cluster, orderKind);
    const order = async () => {
      const key = crypto.randomUUID();
      await (await orders.create(key, { customer: key.slice(0, 3) }, PATIENCE)).result();
    };
    return (forMs) => repeat(order, CALLERS, forMs);
  },
  job() {
    const { drain } = serveQueue(cluster, 10);
    return async (forMs) => BACKLOG * (await repeat(() => drain(BACKLOG), 1, forMs));
  },
};

async function repeat(work, callers, forMs) {
  const until = performance.now() + forMs;
  let count = 0;
  const call = async () => {
    for (; performance.now() < until; count += 1) await work();
  };
  await Promise.all(Array.from({ length: callers }, call));
  return count;
}

const run = LOADS[load]();
await run(WARM_UP_MS);
const session = new Session();
session.connect();
await session.post('Profiler.enable');
await session.post('Profiler.start');
const count = await run(ms);
const { profile } = await session.post('Profiler.stop');
process.send({ count, perSecond: (1e6 * count) / (profile.endTime - profile.startTime), profile });
