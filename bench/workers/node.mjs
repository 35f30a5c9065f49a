// A worker of the benchmark. It serves kinds of one-step jobs, each under a limit of the same name.
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { runCommands } from '../durable/commands.mjs';
import { LocalCluster, limit, load, sequence, systemPorts } from '../support/build.mjs';
import { aroundSwaps } from './swaps.mjs';

const { defineKind, entities, limits, postgresStore } = await load('durable/index.js');
const GROUPS = 10;
const PATIENCE = { timeoutMs: 120_000 };

const cluster = new LocalCluster({ ...systemPorts(), allowPortZero: true });
const handles = {};
const now = () => performance.timeOrigin + performance.now();
const calls = [];
let writes = 0;

async function countWrite(send, { tag }) {
  const row = await send();
  if (row.tag === tag) writes += 1;
  return row;
}

runCommands({
  async start(config, postgres, kinds) {
    // A lost lease or an interrupted attempt explains a repeated job.
    cluster.events$.subscribe(({ type, error }) => {
      if (error) console.error(`${config.nodeName}: ${type}: ${error.message}`);
    });
    await cluster.start({
      ...config,
      store: aroundSwaps(postgresStore(new pg.Pool(postgres)), countWrite),
    });
    for (const [name, { jobMs, hasGroups, ...options }] of Object.entries(kinds)) {
      const work = async ({ input: { key }, attempt }) => {
        const from = now();
        if (jobMs) await sleep(jobMs);
        calls.push({ key, attempt, node: config.nodeName, from, to: now() });
      };
      const grouping = hasGroups && { group: ({ input }) => `${input.n % GROUPS}` };
      const machine = sequence()
        .step('work', work, { limit: limit(name, options), ...grouping })
        .done();
      handles[name] = entities(cluster, defineKind({ name, machine }));
    }
    await Promise.all(Object.values(handles).map(({ started }) => started));
  },
  /** Queues jobs under a pause. */
  async add(name, prefix, length) {
    await limits(cluster).pause(name);
    const inputs = Array.from({ length }, (_, n) => ({ key: `${prefix}-${n}`, n }));
    await Promise.all(inputs.map((input) => handles[name].create(input.key, input, PATIENCE)));
  },
  resume: (name) => limits(cluster).resume(name),
  active: (name) => handles[name].count({ status: 'active' }),
  called: () => calls.length,
  writes: () => writes,
  takeCalls: () => calls.splice(0),
  rssMib: () => process.resourceUsage().maxRSS / 1_024,
  cpuMs() {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000;
  },
});
