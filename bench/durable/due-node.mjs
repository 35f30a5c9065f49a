// A node that serves reminders: each waits for a day, and then calls a service that takes 100 ms.
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { fromPromise, setup } from 'xstate';
import { defineKind, entities, postgresStore } from '../../dist/durable/index.js';
import { LocalCluster, systemPorts } from '../../dist/parts.js';
import { runCommands } from './commands.mjs';
import { PATIENCE } from './load.mjs';

const DAY_MS = 86_400_000;
const SERVICE_MS = 100;

let calls = 0;
let mostCalls = 0;
let done = 0;

const service = fromPromise(async () => {
  calls += 1;
  mostCalls = Math.max(mostCalls, calls);
  await sleep(SERVICE_MS);
  calls -= 1;
});
const count = () => {
  done += 1;
};
const machine = setup({ actors: { service }, actions: { count } }).createMachine({
  initial: 'waiting',
  states: {
    waiting: { after: { [DAY_MS]: 'calling' } },
    calling: { invoke: { id: 'service', src: 'service', onDone: 'reminded' } },
    reminded: { entry: 'count' },
  },
});

let cluster;
let reminders;

runCommands({
  /** `isLate`: the date of this process is two days ahead. */
  async start(config, { postgres, isLate }) {
    const ports = systemPorts();
    const wallNow = () => ports.clock.wallNow() + (isLate ? 2 * DAY_MS : 0);
    cluster = new LocalCluster({
      ...ports,
      clock: { ...ports.clock, wallNow },
      allowPortZero: true,
    });
    await cluster.start({ ...config, store: postgresStore(new pg.Pool(postgres)) });
    const idle = isLate ? {} : { idleMs: 100 };
    reminders = entities(cluster, defineKind({ name: 'reminders', machine, ...idle }));
    await reminders.started;
    return cluster.getLocalNodeId();
  },
  stop: () => cluster.stop(),
  async fill(from, to) {
    const create = (_, n) => reminders.create(`r${from + n}`, undefined, PATIENCE);
    await Promise.all(Array.from({ length: to - from }, create));
  },
  figures: () => ({ done, mostCalls, peakRssMiB: process.resourceUsage().maxRSS / 1_024 }),
});
