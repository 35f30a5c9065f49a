// Steps with `atMostOnce` run through `kill -9`, a pause beyond the lease and a rolling deploy. The
// provider knows no idempotency keys, and counts its calls:
//   node campaigns/entities/at-most-once.mjs [--calls 2000] [--control] [--record]
// With `--control` the step has `retries: 0` in place of the option, and the campaign must fail.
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

const PROGRAM = new URL('at-most-once-node.mjs', import.meta.url);
/** Twice the default lease. */
const PAUSE_MS = 8_000;
/** Longer than a stopping node waits for an attempt. */
const SLOW_CALL_MS = 10_000;
const PATIENTLY = { timeoutMs: PATIENCE_MS };

const options = readOptions({
  calls: whole(2_000, { min: 200, max: 100_000 }),
  control: flag,
  record: flag,
});

const server = await PostgresServer.start();
const pool = new pg.Pool(server.options);
// A third of the calls are slow, and one in twenty gets a 504 although it has had its effect.
const provider = new Provider((path) => {
  const number = Number(path.slice(1));
  return { afterMs: number % 3 === 0 ? SLOW_CALL_MS : 300, status: number % 20 === 1 ? 504 : 200 };
});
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
  const nodes = ['killed', 'old0', 'old1', 'new0', 'new1'].map((name) => boot(name, PROGRAM));
  const [killed, old0, old1, new0, new1] = nodes;
  await Promise.all(nodes.map((node) => node.ask('load')));
  await Promise.all([killed, old0, old1].map(start));
  await cluster.start({ nodeName: 'asker', port: await freePort(), store: postgresStore(pool) });
  const posts = entities(cluster, { name: 'posts' });
  await posts.started;

  const phases = [
    { label: 'kill -9', disturb: () => killed.end() },
    { label: 'the pause', disturb: () => freeze(old0) },
    { label: 'the stop of old0', prepare: () => start(new0), disturb: () => old0.leave() },
    { label: 'the stop of old1', prepare: () => start(new1), disturb: () => old1.leave() },
  ];
  const size = Math.ceil(options.calls / phases.length);
  const failures = [];
  const create = (number) =>
    posts
      .create(`${number}`, { url: `${url}/${number}` }, PATIENTLY)
      .catch((error) => failures.push(String(error)));
  const countEnded = () => posts.count({ status: 'done' }, PATIENTLY);
  for (const [index, { prepare, disturb }] of phases.entries()) {
    const [from, to] = [index * size, Math.min((index + 1) * size, options.calls)];
    await prepare?.();
    await until(hasEvenShards, 100);
    const callsBefore = provider.calls.size;
    const created = createSteadily(create, from, to);
    await until(() => provider.calls.size >= callsBefore + size / 2);
    await Promise.all([disturb(), created]);
    // Let the phase end, so that each interrupted call belongs to one disturbance.
    await until(async () => (await countEnded()) === to, 500);
  }
  const outcomes = await outcomesOf(posts);
  const count = (fits) => outcomes.filter(fits).length;
  const interruptedIn = (index) =>
    count(({ number, reason }) => reason === 'interrupted' && Math.floor(number / size) === index);
  const [done, unknown] = ['done', 'unknown'].map((end) => count(({ value }) => value === end));
  const unmade = count(({ value, calls }) => value === 'unknown' && calls === 0);
  const repeated = [...provider.calls.values()].filter((calls) => calls.length > 1);

  report({
    name: 'entities-at-most-once',
    title:
      'Steps with atMostOnce run through kill -9, a pause beyond the lease and a rolling deploy',
    seeds: null,
    rows: [
      exactly('creations that failed', 0, failures.length),
      exactly('calls that were made twice', 0, repeated.length),
      exactly('steps that ended as done or unknown', options.calls, done + unknown),
      exactly('steps that ended as done without a call', 0, count(isDoneWithoutCall)),
      ...phases.map(({ label }, at) =>
        atLeast(`calls interrupted by ${label}`, 1, interruptedIn(at)),
      ),
    ],
    notes: [
      `${done} steps ended as done, and ${unknown} as unknown.`,
      `Of the unknown ones, ${count(({ reason }) => reason === 'error')} got an error, such as a 504, and ${unmade} never reached the provider.`,
      ...failures.slice(0, 5),
    ],
  });
}

function isDoneWithoutCall({ value, calls }) {
  return value === 'done' && calls === 0;
}

async function start(node) {
  const stepOptions = options.control ? { retries: 0 } : { atMostOnce: true };
  await node.start({ port: await freePort() }, { postgres: server.options, stepOptions });
}

async function freeze(node) {
  node.kill('SIGSTOP');
  await pause(PAUSE_MS);
  node.kill('SIGCONT');
}

/**
 * Whether the shards are evenly distributed. A node without shards runs no call, so killing or
 * pausing it would test nothing.
 */
async function hasEvenShards() {
  const { rows } = await pool.query(`select count(shard)::int as shards from chartmesh_life
    left join chartmesh_shard using (cluster, life)
    where not gone and name not like 'asker@%' group by life`);
  const counts = rows.map(({ shards }) => shards);
  return counts.length > 1 && Math.max(...counts) - Math.min(...counts) <= 1;
}

async function outcomesOf(posts) {
  const outcomes = [];
  for (let number = 0; number < options.calls; number += 1) {
    const { value, context } = (await posts.get(`${number}`).snapshot(PATIENTLY)) ?? {};
    const calls = provider.calls.get(`/${number}`)?.length ?? 0;
    outcomes.push({ number, value, reason: context?.reason, calls });
  }
  return outcomes;
}
