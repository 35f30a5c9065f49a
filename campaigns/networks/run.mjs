// Runs the tests of real networks in their full form, and reports the measurements:
//   node campaigns/networks/run.mjs [--seed 1] [--record]
//   node campaigns/networks/run.mjs --loss [--minutes 30] [--seed 1] [--record]
import { readdirSync } from 'node:fs';
import { measureTests } from '../../harness/measure-tests.mjs';
import { flag, number, readOptions, whole } from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';

const values = readOptions({
  loss: flag,
  minutes: number(30, { max: 10_000 }),
  seed: whole(1, { min: 0 }),
  record: flag,
});
const files = values.loss
  ? ['loss.test.ts']
  : readdirSync('test/processes/networks').filter(isTest);
const { lines, outcome } = await measureTests(
  files.map((file) => `test/processes/networks/${file}`),
  {
    CHARTMESH_NETWORKS: 'full',
    CHARTMESH_SEED: String(values.seed),
    ...(values.loss && { CHARTMESH_LOSS_MS: String(values.minutes * 60_000) }),
  },
);
const rows = lines.filter(({ goal }) => goal !== undefined);

report({
  name: values.loss ? 'networks-loss' : 'networks',
  title: values.loss
    ? `Five hosts for ${values.minutes} minutes in bad weather`
    : 'Real processes on hosts of their own, whose network breaks',
  seeds: String(values.seed),
  rows: [...rows, outcome],
  notes: [
    ...lines.flatMap(({ remark }) => remark ?? []),
    'Each host is a network namespace with an address of its own; packets are dropped, refused and redirected by its packet filter.',
    'T is the silence limit: 200 ms x 3 unless a row says otherwise. Bad weather: 1 s x 3.',
    'The seed chooses which packets are late, doubled or lost; how processes are scheduled, no seed decides.',
  ],
});

function isTest(name) {
  return name.endsWith('.test.ts');
}
