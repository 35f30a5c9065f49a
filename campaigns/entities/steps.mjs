// Steps of one second run through table locks, a scale-up and a rolling deploy. No node crashes, so
// each step must call its provider exactly once:
//   node campaigns/entities/steps.mjs [--steps 5000] [--nodes 2] [--record]
import pg from 'pg';
import { entities, postgresStore } from '../../dist/durable/index.js';
import { createCluster } from '../../dist/index.js';
import { withProcesses } from '../../harness/fleet.mjs';
import { freePort } from '../../harness/free-port.mjs';
import { atLeast, exactly } from '../../harness/goals.mjs';
import { flag, readOptions, whole } from '../../harness/options.mjs';
import { PostgresServer } from '../../harness/postgres-server.mjs';
import { report } from '../../harness/report.mjs';
import { createSteadily, PATIENCE_MS, until } from './pacing.mjs';
import { Provider } from './provider.mjs';
import { pause } from './service.mjs';

const PROGRAM = new URL('steps-node.mjs', import.meta.url);
const LOCK_SECONDS = 2;
/**
 * The time from the first running call of a phase to the lock, scale-up or deploy of that phase.
 */
const LEAD_MS = 300;

const options = readOptions({
  steps: whole(5_000, { min: 100, max: 1_000_000 }),
  // The number of nodes before the scale-up, which adds one.
  nodes: whole(2, { max: 10 }),
  record: flag,
});

const server = await PostgresServer.start();
const pool = new pg.Pool(server.options);
const provider = new Provider();
const cluster = createCluster();
try {
  await withProcesses(run);
} finally {
  await cluster.stop();
  provider.close();
  await pool.end();
  await server.stop();
}

async function run(boot) {
  const url = await provider.listen();
  const bootAll = (release, length) =>
    Array.from({ length }, (_, index) => boot(`${release}${index}`, PROGRAM));
  const olds = bootAll('old', options.nodes + 1);
  const news = bootAll('new', options.nodes + 1);
  await Promise.all([...olds, ...news].map((node) => node.ask('load')));
  await Promise.all(olds.slice(0, -1).map(start));
  await cluster.start({ nodeName: 'asker', port: await freePort(), store: postgresStore(pool) });
  const jobs = entities(cluster, { name: 'jobs' });
  await jobs.started;

  const phases = [
    ['a lock', lockTable],
    ['the scale-up', () => start(olds.at(-1))],
    ...olds.flatMap((old, index) => [
      [`the start of new${index} and a lock`, () => Promise.all([start(news[index]), lockTable()])],
      [`the stop of ${old.name}`, () => old.leave()],
    ]),
  ];
  const failures = [];
  const create = (number) =>
    jobs
      .create(`j${number}`, { url: `${url}/${number}` }, { timeoutMs: PATIENCE_MS })
      .catch((error) => failures.push(String(error)));
  const running = [];
  for (const [index, [label, disturb]] of phases.entries()) {
    const [from, to] = [index, index + 1].map((n) =>
      Math.round((n * options.steps) / phases.length),
    );
    const callsBefore = provider.calls.size;
    provider.label = label;
    const created = createSteadily(create, from, to);
    await until(() => provider.calls.size > callsBefore);
    await pause(LEAD_MS);
    running.push(provider.running);
    await Promise.all([disturb(), created]);
  }
  const countDone = () => jobs.count({ status: 'done' }, { timeoutMs: PATIENCE_MS });
  await until(async () => (await countDone()) === options.steps, 500);
  const repeated = [...provider.calls.values()].filter((labels) => labels.length > 1);

  report({
    name: 'entities-steps',
    title: 'Steps of one second run through table locks, a scale-up and a rolling deploy',
    seeds: null,
    rows: [
      exactly('creations that failed', 0, failures.length),
      exactly('steps that called the provider', options.steps, provider.calls.size),
      exactly('steps that called it more than once', 0, repeated.length),
      exactly('finished entities', options.steps, await countDone()),
      atLeast('calls running at each disturbance', 1, Math.min(...running)),
    ],
    notes: [
      ...phases.map(([label], index) => {
        const count = repeated.filter(([first]) => first === label).length;
        return `At ${label}: ${running[index]} calls ran, ${count} of this phase were repeated.`;
      }),
      ...failures.slice(0, 5),
    ],
  });
}

async function start(node) {
  await node.start({ port: await freePort() }, server.options);
}

/** Blocks all reads and writes of entities, as a migration does. Leases are in another table. */
function lockTable() {
  return pool.query(`begin; lock table chartmesh_entity in access exclusive mode;
    select pg_sleep(${LOCK_SECONDS}); commit`);
}
