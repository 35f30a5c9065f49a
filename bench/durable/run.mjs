// Measures entities: stored events per second, compared with other programs on the same PostgreSQL,
// and the costs of a cluster while it is idle or loses a node.
//   node bench/durable/run.mjs [--rounds 5] [--ms 1000] [--callers 1,10,100,1000] [--beside upsert]
//     [--sleepers 100000] [--entities 1000000] [--only rates] [--json file] [--chart file.svg]
// `--json` keeps the other parts that the file has, so that each part can be measured alone.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { readOptions, text, whole } from '../../harness/options.mjs';
import { showGoals } from '../support/goals.mjs';
import { machine } from '../support/machine.mjs';
import { short } from '../support/rounds.mjs';
import { chartOf } from './chart.mjs';
import { measureCluster } from './cluster.mjs';
import { measureCosts } from './costs.mjs';
import { measureDue } from './due.mjs';
import { goalsOf } from './goals.mjs';
import { goalsOfGrowth, measureGrowth } from './growth.mjs';
import { measureRates } from './rates.mjs';
import { COMPARED, programsOf } from './rivals.mjs';
import { onServer } from './server.mjs';

/**
 * The part `sleepers` measures the memory of sleeping entities, the time to wake one, and an idle
 * node. `moves` measures the waits while shards move to another node.
 */
const CLUSTER_PARTS = ['sleepers', 'moves'];
/**
 * In the part `due`, all sleeping entities wake at the same time. `costs` measures optional
 * features. `growth` measures a kind with as many entities as `--entities` says.
 */
const PARTS = ['rates', 'costs', 'growth', ...CLUSTER_PARTS, 'due'];

const { rounds, ms, json, chart, sleepers, ...values } = readOptions({
  rounds: whole(5, { max: 100 }),
  ms: whole(1_000, { min: 50, max: 60_000 }),
  callers: text('1,10,100,1000', 'numbers with commas', (list) =>
    /^[1-9]\d{0,3}(?:,[1-9]\d{0,3})*$/.test(list),
  ),
  beside: text(COMPARED.join(), `some of ${COMPARED.join()}`, (list) =>
    list.split(',').every((name) => COMPARED.includes(name)),
  ),
  chart: text(undefined, 'the name of a file', (name) => name !== ''),
  /** Entities that sleep while the cluster is measured. */
  sleepers: whole(100_000, { min: 1_000 }),
  entities: whole(1_000_000, { min: 10_000 }),
  only: text(undefined, PARTS.join(', '), (part) => PARTS.includes(part)),
  json: text(undefined, 'the name of a file', (name) => name !== ''),
});
const callers = values.callers.split(',').map(Number);
const has = (part) => values.only === undefined || values.only === part;

const ratesOn = (server) => {
  const programs = programsOf(values.beside.split(','), server);
  return measureRates({ server, programs, callers, rounds, ms });
};
const rates = has('rates') ? await onServer(ratesOn) : [];
const parts = CLUSTER_PARTS.filter(has);
const cluster =
  parts.length > 0
    ? await onServer((server) => measureCluster({ server, sleepers, rounds, parts }))
    : {};
if (has('due')) cluster.due = await onServer((server) => measureDue({ server, count: sleepers }));
if (has('costs')) cluster.costs = await onServer((server) => measureCosts({ server, rounds, ms }));
if (has('growth')) {
  const count = 100 * Math.round(values.entities / 100);
  cluster.growth = await onServer((server) => measureGrowth({ server, count, rounds }));
}

if (rates.length > 0) {
  console.table(
    rates.map(({ callers: count, program, perSecond, p50Ms, cpuUs }) => ({
      callers: count,
      program,
      'events/s': short(perSecond),
      'p50 ms': p50Ms.toPrecision(3),
      'cpu us': short(cpuUs),
    })),
  );
}
if (chart && rates.length > 0) {
  writeFileSync(chart, chartOf(rates.filter(({ program }) => program !== 'batch')));
}
for (const part of Object.values(cluster)) console.table(part);

const goals = [
  ...goalsOf(rates, cluster.sleepers),
  ...(cluster.growth ? goalsOfGrowth(cluster.growth) : []),
];
showGoals(goals);

const measured = { ...(rates.length > 0 && { rates: { ms, rows: rates } }), ...cluster };
const results = Object.fromEntries(
  Object.entries(measured).map(([part, found]) => [part, { machine: machine(), rounds, ...found }]),
);
if (json) {
  const before = existsSync(json) ? JSON.parse(readFileSync(json, 'utf8')) : {};
  writeFileSync(json, `${JSON.stringify({ ...before, ...results }, null, 2)}\n`);
} else console.log(JSON.stringify(results));
