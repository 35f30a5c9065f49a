// A worker of the benchmark. It serves kinds of one-step jobs, which share one limit.
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { runCommands } from '../durable/commands.mjs';
import { LocalCluster, limit, load, sequence, systemPorts } from '../support/build.mjs';
import { aroundSwaps } from './swaps.mjs';

const { defineKind, entities, limits, postgresStore } = await load('durable/index.js');
const LIMIT = 'jobs';
const GROUPS = 10;
const PATIENCE = { timeoutMs: 120_000 };

const cluster = new LocalCluster({ ...systemPorts(), allowPortZero: true });
const handles = [];
const now = () => performance.timeOrigin + performance.now();
const calls = [];
let writes = 0;

async function countWrite(send, { tag }) {
  const row = await send();
  if (row.tag === tag) writes += 1;
  return row;
}

runCommands({
  async start(config, postgres, { jobMs, hasGroups, ...options }, kinds) {
    // Prints errors, because a lost lease or an interrupted attempt would explain why a job ran
    // twice.
    cluster.events$.subscribe(({ type, error }) => {
      if (error) console.error(`${config.nodeName}: ${type}: ${error.message}`);
    });
    await cluster.start({
      ...config,
      store: aroundSwaps(postgresStore(new pg.Pool(postgres)), countWrite),
    });
    const shared = limit(LIMIT, options);
    for (let index = 0; index < kinds; index += 1) {
      const work = async ({ input: { key }, attempt }) => {
        const from = now();
        if (jobMs) await sleep(jobMs);
        calls.push({ key, attempt, node: config.nodeName, from, to: now() });
      };
      const grouping = hasGroups && { group: ({ input }) => `${input.n % GROUPS}` };
      const machine = sequence()
        .step('work', work, { limit: shared, ...grouping })
        .done();
      handles.push(entities(cluster, defineKind({ name: `jobs-${index}`, machine })));
    }
    await Promise.all(handles.map(({ started }) => started));
  },
  /** Pauses the limit, and queues jobs behind it. */
  async add(prefix, length) {
    await limits(cluster).pause(LIMIT);
    const inputs = Array.from({ length }, (_, n) => ({ key: `${prefix}-${n}`, n }));
    const create = (input) => handles[input.n % handles.length].create(input.key, input, PATIENCE);
    await Promise.all(inputs.map(create));
  },
  resume: () => limits(cluster).resume(LIMIT),
  async active() {
    const counts = await Promise.all(handles.map((kind) => kind.count({ status: 'active' })));
    return counts.reduce((total, count) => total + count, 0);
  },
  called: () => calls.length,
  writes: () => writes,
  takeCalls: () => calls.splice(0),
  rssMib: () => process.resourceUsage().maxRSS / 1_024,
  cpuMs() {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000;
  },
});
