// Runs the tests that measure speed, one at a time, and judges their measurements:
//   node campaigns/timing/run.mjs [--busy] [--record]
// With `--busy`, a time above its limit is printed, and does not fail the campaign.
import { readdirSync, readFileSync } from 'node:fs';
import { atMost, exactly } from '../../harness/goals.mjs';
import { measureTests } from '../../harness/measure-tests.mjs';
import { flag, readOptions } from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';
import { LIMITS } from './limits.mjs';

const { busy } = readOptions({ busy: flag, record: flag });

/** In these folders, the waits of each test are held to their usual times. */
const REAL_TIME = /^test\/processes\/(?:cluster|faults|networks)\//;
const files = readdirSync('test', { recursive: true, encoding: 'utf8' })
  .map((file) => `test/${file}`)
  .filter((file) => file.endsWith('.test.ts'))
  .filter((file) => REAL_TIME.test(file) || readFileSync(file, 'utf8').includes('/timing.ts'));

const { lines, outcome } = await measureTests(files);
const measurements = lines.filter(({ name }) => name !== undefined);
const unknown = measurements.filter(({ name }) => !Object.hasOwn(LIMITS, name));
const limits = Object.entries(LIMITS).map(([name, [limit, unit]]) => slowest(name, limit, unit));
const unmeasured = limits.filter(({ measured }) => measured === 'nothing');

report({
  name: 'timing',
  title: 'The speed of real processes in the tests',
  seeds: null,
  judgesSpeed: !busy,
  rows: [
    ...limits,
    // Tests of real networks and short campaigns report complete rows, with their own goals.
    ...lines.filter(({ goal }) => goal !== undefined),
    exactly('measurements without a limit', 0, unknown.length),
    exactly('limits without a measurement', 0, unmeasured.length),
    outcome,
  ],
  notes: [
    ...lines.flatMap(({ remark }) => remark ?? []),
    ...unknown.map(({ name }) => `campaigns/timing/limits.mjs has no limit for "${name}".`),
  ],
});

function slowest(what, limit, unit) {
  const values = measurements.filter(({ name }) => name === what).map(({ value }) => value);
  const row = atMost(what, limit, Math.max(...values), unit);
  // JSON has null for a value that is not a number.
  const isMeasured = values.length > 0 && !values.includes(null);
  return isMeasured ? row : { ...row, measured: 'nothing', ok: false };
}
