// What metrics and traces cost: small messages and stored events without OpenTelemetry, beside its
// SDKs while nobody measures the nodes, and on measured nodes. The three take turns.
//   node bench/telemetry/run.mjs [--rounds 3]
import { fileURLToPath } from 'node:url';
import { run } from '../../harness/child-process.mjs';
import { readOptions, whole } from '../../harness/options.mjs';
import { machine } from '../support/machine.mjs';

const { rounds } = readOptions({ rounds: whole(3, { max: 100 }) });
const NODE = fileURLToPath(new URL('node.mjs', import.meta.url));
const USES = { none: 'no API', registered: 'SDKs, not measured', measured: 'measured' };
/**
 * The highest allowed CPU time, as a multiple of that without OpenTelemetry. Smaller differences
 * are noise.
 */
const GOAL = 1.1;

const found = Object.fromEntries(Object.keys(USES).map((use) => [use, []]));
for (let round = 0; round < rounds; round += 1) {
  for (const [use, results] of Object.entries(found)) {
    const options = { stdio: ['ignore', 'pipe', 'inherit'] };
    const { status, stdout } = await run(process.execPath, [NODE, use], options);
    if (status !== 0) throw new Error(`the nodes have ended with ${status}`);
    results.push(JSON.parse(stdout));
  }
}

const leastOf = (use, what) => Math.min(...found[use].map((result) => result[what]));
const rows = ['message', 'event'].flatMap((what) =>
  Object.entries(USES).map(([use, name]) => {
    const cpuUs = leastOf(use, what);
    return { what, use: name, cpuUs, ratio: cpuUs / leastOf('none', what) };
  }),
);
console.table(
  rows.map(({ what, use, cpuUs, ratio }) => ({
    ...{ what, use, 'cpu us': cpuUs.toFixed(1), ratio: ratio.toFixed(2) },
  })),
);
for (const { what, ratio } of rows.filter(({ use }) => use === USES.registered)) {
  const isMet = ratio <= GOAL;
  const verdict = isMet ? 'ok' : 'MISSED';
  console.log(`${verdict}: ${what} that nobody measures: ${ratio.toFixed(2)}, at most ${GOAL}`);
}
console.log(JSON.stringify({ machine: machine(), rounds, rows }));
