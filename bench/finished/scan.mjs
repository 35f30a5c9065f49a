// The time and memory of `chartmesh ls --where` for a field without an index, beside the same
// selection by an index. A node stores one finished job and 50 that match, and SQL copies the first.
//   node bench/finished/scan.mjs [--small 10000] [--large 100000] [--rounds 3] [--store sqlite]
import { fileURLToPath } from 'node:url';
import { defineKind, entities } from '../../dist/durable/index.js';
import { createCluster } from '../../dist/index.js';
import { sequence } from '../../dist/machine.js';
import { run as runProgram } from '../../harness/child-process.mjs';
import { freePort } from '../../harness/free-port.mjs';
import { readOptions, text, whole } from '../../harness/options.mjs';
import { median } from '../support/rounds.mjs';
import { DATABASES } from './databases.mjs';

const MATCHES = 50;
const MAIN = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url));
/**
 * A preloaded script that prints the largest heap size after a garbage collection. It slows the
 * command, so the heap is measured in a separate run.
 */
const HEAP_SAMPLER = `data:text/javascript,
  let most = 0;
  const sample = () => { gc(); most = Math.max(most, process.memoryUsage().heapUsed); };
  setInterval(sample, 250).unref();
  process.on('exit', () => console.error('heap', most));`;

const options = readOptions({
  small: whole(10_000, { min: 100 }),
  large: whole(100_000, { min: 100, max: 10_000_000 }),
  rounds: whole(3, { max: 100 }),
  store: text('postgres', 'postgres, sqlite', (name) => Object.hasOwn(DATABASES, name)),
});

const kind = defineKind({
  name: 'orders',
  machine: sequence()
    .step('send', () => 'sent')
    .done(),
  index: { customer: ({ context }) => context.input.customer },
});

await DATABASES[options.store](async ({ store, copy }) => {
  const cluster = createCluster();
  await cluster.start({ store, nodeName: 'shop', host: '127.0.0.1', port: await freePort() });
  try {
    const jobs = entities(cluster, kind);
    const run = async (key, customer) =>
      (await jobs.create(key, { customer, text: 'x'.repeat(200) })).result();
    await run('paid', 'ann');
    await Promise.all(Array.from({ length: MATCHES }, (_, n) => run(`p${n}`, 'bolt')));
    const ls = (field, flags) => list(cluster.getLocalNodeId(), field, flags);
    const sizes = [...new Set([options.small, options.large])].sort((a, b) => a - b);
    console.log('| skipped jobs | by an index | by a scan | live heap of the scanning command |');
    console.log('| --- | --- | --- | --- |');
    for (const [at, size] of sizes.entries()) {
      await copy(sizes[at - 1] ?? 1, size);
      const times = { index: [], scan: [] };
      for (let round = 0; round < options.rounds; round += 1) {
        times.index.push((await ls('customer')).seconds);
        times.scan.push((await ls('context.input.customer')).seconds);
      }
      const { stderr } = await ls('context.input.customer', [
        '--expose-gc',
        '--import',
        HEAP_SAMPLER,
      ]);
      const heapMb = Number(/^heap (\d+)/m.exec(stderr)?.[1]) / 1e6;
      const [index, scan] = [times.index, times.scan].map((each) => median(each).toFixed(1));
      console.log(
        `| ${size.toLocaleString('en')} | ${index} s | ${scan} s | ${heapMb.toFixed(1)} MB |`,
      );
    }
  } finally {
    await cluster.stop();
  }
});

/** Runs the command, including the start of its process, and checks that it has found all matches. */
async function list(seed, field, nodeFlags = []) {
  const args = [MAIN, 'ls', 'entities', 'orders', '--where', `${field}=bolt`, '--seed', seed];
  const startedAt = performance.now();
  const { status, stdout, stderr } = await runProgram(process.execPath, [...nodeFlags, ...args]);
  const found = stdout.match(/^orders\/p\d/gm)?.length;
  if (status !== 0 || found !== MATCHES) throw new Error(`${field}: ${stdout}${stderr}`);
  return { seconds: (performance.now() - startedAt) / 1_000, stderr };
}
