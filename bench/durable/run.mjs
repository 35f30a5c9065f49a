// Measures entities: stored events a second beside the bare client of `pg` and DBOS on the same
// PostgreSQL, and how a cluster reacts and rests. All of it takes at most ten minutes.
//   node bench/durable/run.mjs [--rounds 3] [--ms 1000] [--callers 1,100,1000] [--sleepers 100000]
//     [--only rates] [--json file]
// `--json` keeps the other parts that the file has, so that each part can be measured alone.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { readOptions, text, whole } from '../../campaigns/support/options.mjs';
import { PostgresServer } from '../../campaigns/support/postgres-server.mjs';
import { machine } from '../support/machine.mjs';
import { Packages } from '../support/packages.mjs';
import { short } from '../support/rounds.mjs';
import { measureCluster } from './cluster.mjs';
import { measureDue } from './due.mjs';
import { goalsOf } from './goals.mjs';
import { measureRates } from './rates.mjs';

const SDK = '@dbos-inc/dbos-sdk';
const SDK_VERSION = '5.3.0';
/** `sleepers`: their memory, the time to wake one, and an idle node. `moves`: of shards. */
const CLUSTER_PARTS = ['sleepers', 'moves'];
/** `due`: all sleepers wake at once. */
const PARTS = ['rates', ...CLUSTER_PARTS, 'due'];

const { rounds, ms, json, sleepers, ...values } = readOptions({
  rounds: whole(3, { max: 100 }),
  ms: whole(1_000, { min: 50, max: 60_000 }),
  callers: text('1,100,1000', 'numbers with commas', (list) =>
    /^[1-9]\d{0,3}(?:,[1-9]\d{0,3})*$/.test(list),
  ),
  /** Entities that sleep while the cluster is measured. */
  sleepers: whole(100_000, { min: 1_000 }),
  only: text(undefined, PARTS.join(', '), (part) => PARTS.includes(part)),
  json: text(undefined, 'the name of a file', (name) => name !== ''),
});
const callers = values.callers.split(',').map(Number);
const has = (part) => values.only === undefined || values.only === part;

const rates = has('rates') ? await onServer(ratesOn) : [];
const parts = CLUSTER_PARTS.filter(has);
const cluster =
  parts.length > 0
    ? await onServer((server) => measureCluster({ server, sleepers, rounds, parts }))
    : {};
if (has('due')) cluster.due = await onServer((server) => measureDue({ server, count: sleepers }));

if (rates.length > 0) {
  console.table(
    rates.map(({ callers: count, program, perSecond, p50Ms, cpuUs }) => ({
      callers: count,
      program,
      'events/s': short(perSecond),
      'p50 ms': short(p50Ms),
      'cpu us': short(cpuUs),
    })),
  );
}
for (const part of Object.values(cluster)) console.table(part);

const goals = goalsOf(rates, cluster.sleepers);
for (const { says, measured, goal, ok } of goals) {
  console.log(`${ok ? 'ok' : 'MISSED'}: ${says}: ${measured.toFixed(2)}, ${goal}`);
}
if (goals.some(({ ok }) => !ok)) process.exitCode = 1;

const measured = { ...(rates.length > 0 && { rates: { ms, rows: rates } }), ...cluster };
const results = Object.fromEntries(
  Object.entries(measured).map(([part, found]) => [part, { machine: machine(), rounds, ...found }]),
);
if (json) {
  const before = existsSync(json) ? JSON.parse(readFileSync(json, 'utf8')) : {};
  writeFileSync(json, `${JSON.stringify({ ...before, ...results }, null, 2)}\n`);
} else console.log(JSON.stringify(results));

async function onServer(measure) {
  const server = await PostgresServer.start();
  try {
    return await measure(server);
  } finally {
    await server.stop();
  }
}

function ratesOn(server) {
  const packages = new Packages(fileURLToPath(new URL('../../.tmp/dbos', import.meta.url)));
  const problem = packages.install(`${SDK}@${SDK_VERSION}`) ?? packages.problemOf(SDK);
  if (problem !== null) console.log(`DBOS: skipped: ${problem}`);
  const sdk = problem === null ? packages.urlOf(SDK) : null;
  return measureRates({ server, sdk, callers, rounds, ms });
}
