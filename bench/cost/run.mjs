// Counts the work of one workflow, one ask and one queued job on PostgreSQL. Unlike times, counts show
// a change of one percent on a busy machine. They omit the server's work, batches, and native calls.
// Also counts the statements of 100 kinds on three simulated nodes, when idle and in a deploy.
//   node bench/cost/run.mjs [--save FILE] [--against FILE] [--top 40]
import { readFileSync, writeFileSync } from 'node:fs';
import { withProcesses } from '../../harness/fleet.mjs';
import { readOptions, text, whole } from '../../harness/options.mjs';
import { programFolder } from '../../harness/postgres-server.mjs';
import { onServer } from '../durable/server.mjs';
import { largest, regressionsOf } from './comparison.mjs';
import { Meter } from './meter.mjs';

const file = text(undefined, 'a JSON file', (path) => path.endsWith('.json'));
const { save, against, top } = readOptions({
  save: file,
  against: file,
  top: whole(0, { min: 0 }),
});
const saved = against && JSON.parse(readFileSync(against, 'utf8'));

if (!programFolder()) {
  console.log('skipped: PostgreSQL is not installed');
  process.exit(process.env.CHARTMESH_REQUIRE_PROGRAMS ? 1 : 0);
}

const meter = await Meter.start();
// V8 counts only the calls of functions that it compiles from now on.
const { startLoads } = await import('./loads.mjs');
const costs = await onServer(async ({ options }) => {
  const { loads, stop } = await startLoads(meter, options);
  const found = {};
  for (const [name, run] of Object.entries(loads)) found[name] = await meter.measure(run);
  await stop();
  return found;
});

// The simulation has its own process, because the meter turns off the optimizer in this one.
const { idle, stop, join } = await withProcesses((boot) =>
  boot('kinds', new URL('../kinds/node.mjs', import.meta.url)).ask('countStoreCalls', 100, {
    withIdle: true,
  }),
);
for (const [name, { total, byName }] of Object.entries({ 'idle minute': idle, stop, join })) {
  costs[`${name} with 100 kinds`] = { counts: { statements: total }, functions: byName };
}

const rows = Object.entries(costs).flatMap(([name, { counts }]) => [
  [name, counts],
  ...(saved ? [[`${name}, saved`, saved[name]?.counts]] : []),
]);
console.table(Object.fromEntries(rows));
for (const [name, { functions }] of top > 0 ? Object.entries(costs) : []) {
  console.log(`${name}:\n${largest(Object.entries(functions), top)}`);
}
if (save) writeFileSync(save, `${JSON.stringify(costs, null, 2)}\n`);
const regressions = saved ? regressionsOf(saved, costs) : [];
if (regressions.length > 0) {
  console.error(regressions.join('\n'));
  console.error(
    `If the work is needed, run \`npm run bench -- cost --save ${against}\`, and say why in the commit.`,
  );
}
process.exit(regressions.length > 0 ? 1 : 0);
