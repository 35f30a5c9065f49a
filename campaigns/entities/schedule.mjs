// Three nodes run a schedule each minute for six minutes, through `kill -9` of the scheduler's
// node, an outage of all nodes, and a rolling deploy that changes the pattern and inserts a step:
//   node campaigns/entities/schedule.mjs [--record]
import pg from 'pg';
import { withProcesses } from '../../harness/fleet.mjs';
import { freePort } from '../../harness/free-port.mjs';
import { exactly } from '../../harness/goals.mjs';
import { flag, readOptions } from '../../harness/options.mjs';
import { PostgresServer } from '../../harness/postgres-server.mjs';
import { report } from '../../harness/report.mjs';
import { until } from './pacing.mjs';
import { Provider } from './provider.mjs';
import { pause } from './service.mjs';

const PROGRAM = new URL('schedule-node.mjs', import.meta.url);
const MINUTE_MS = 60_000;
/** Minute 1 passes during the outage, and the new pattern lacks minute 5. */
const EXPECTED = [0, 2, 3, 4, 6];

readOptions({ record: flag });

const server = await PostgresServer.start();
const pool = new pg.Pool(server.options);
const provider = new Provider(() => ({ afterMs: 3_000, status: 200 }));
try {
  await withProcesses(run);
} finally {
  provider.close();
  await pool.end();
  await server.stop();
}

async function run(boot) {
  const given = { postgres: server.options, url: await provider.listen(), pattern: '* * * * *' };
  const start = async (name, changes) => {
    const node = boot(name, PROGRAM);
    await node.start({ port: await freePort() }, { ...given, ...changes });
    return node;
  };
  const first = await Promise.all(['a', 'b', 'c'].map((name) => start(name)));
  const zero = Math.ceil((Date.now() + 10_000) / MINUTE_MS) * MINUTE_MS;
  const timeOf = (minute) => zero + minute * MINUTE_MS;
  const reach = (minute) => pause(Math.max(0, timeOf(minute) - Date.now()));
  /** The number of different idempotency keys. A repeated attempt keeps its key. */
  const callsOf = (step, minute) =>
    [...provider.calls.keys()].filter((path) => path.startsWith(`/${step}/${timeOf(minute)}/`))
      .length;

  await reach(-0.02);
  const owner = await schedulerNode();
  await reach(0);
  await first.find(({ name }) => owner.startsWith(`${name}@`)).end();
  await until(() => callsOf('send', 0) > 0);
  await Promise.all(first.map((node) => node.end()));

  await reach(2);
  const second = await Promise.all(['d', 'e', 'f'].map((name) => start(name)));
  await reach(3);
  const reports = (await Promise.all(second.map((node) => node.ask('missed')))).flat();

  await until(() => callsOf('collect', 3) > 0);
  const minutes = [3, 4, 6].map((minute) => new Date(timeOf(minute)).getUTCMinutes());
  for (const old of second) {
    await old.leave();
    await start(`${old.name}2`, { pattern: `${minutes.join()} * * * *`, hasAudit: true });
  }
  await reach(6);
  await until(() => callsOf('send', 6) > 0);

  const count = (all, fits) => all.filter(fits).length;
  const [from, before] = [1, 2].map((minute) => new Date(timeOf(minute)).toISOString());
  report({
    name: 'entities-schedule',
    title: 'A schedule runs each minute through kill -9, an outage and a deploy that changes it',
    seeds: null,
    rows: [
      exactly(
        'times that ran each step once',
        EXPECTED.length,
        count(
          EXPECTED,
          (minute) => callsOf('collect', minute) === 1 && callsOf('send', minute) === 1,
        ),
      ),
      exactly(
        'runs of the missed or the removed time',
        0,
        callsOf('collect', 1) + callsOf('collect', 5),
      ),
      exactly(
        'later runs with the inserted step',
        2,
        count([4, 6], (minute) => callsOf('audit', minute) === 1),
      ),
      exactly(
        'reports of the skipped time',
        1,
        count([...new Set(reports)], (text) =>
          text.includes(`from ${from} until before ${before}`),
        ),
      ),
    ],
    notes: [],
  });
}

async function schedulerNode() {
  const { rows } = await pool.query(`select name from chartmesh_entity
    join chartmesh_shard using (cluster, kind, shard) join chartmesh_life using (cluster, life)
    where kind = 'reports.schedule'`);
  return rows[0].name;
}
