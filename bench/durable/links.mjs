// Asks to stored entities of another node, over TCP and over a link through PostgreSQL:
//   node bench/durable/links.mjs [--rounds 7] [--ms 1000] [--pooler]
// Each kind of link has its own cluster. They take turns, so a slow moment affects both alike.
import pg from 'pg';
import { entities, postgresStore } from '../../dist/durable/index.js';
import { LocalCluster, systemPorts } from '../../dist/parts.js';
import { CountingProxy } from '../../harness/counting-proxy.mjs';
import { withProcesses } from '../../harness/fleet.mjs';
import { unjudged } from '../../harness/goals.mjs';
import { flag, readOptions, whole } from '../../harness/options.mjs';
import { PostgresServer } from '../../harness/postgres-server.mjs';
import { report } from '../../harness/report.mjs';
import { judged, showGoals } from '../support/goals.mjs';
import { median } from '../support/rounds.mjs';
import { Load, PATIENCE } from './load.mjs';

const PROGRAM = new URL('chartmesh.mjs', import.meta.url);
const SETTINGS = {
  host: '127.0.0.1',
  port: 0,
  clusterSecret: 'the secret of a benchmark of links',
};
const CALLERS = 100;
/** The goals hold without a pooler. */
const MIN_THROUGHPUT_RATIO = 0.5;
/** The entity's write, and one statement each to send and to receive the request and the reply. */
const MAX_STATEMENTS = 5;
const COUNTED_ASKS = 21;

const { rounds, ms, pooler } = readOptions({ rounds: whole(7), ms: whole(1_000), pooler: flag });

const server = await PostgresServer.start();
const askers = [];
try {
  const postgres = pooler ? await server.startBouncer() : server.options;
  await withProcesses(async (boot) => {
    const variants = [await start(boot, 'tcp', postgres), await start(boot, 'store', postgres)];
    // The first round warms up, and does not count.
    for (let round = 0; round <= rounds; round += 1) {
      for (const { load, latencies, rates } of variants) {
        const [one, many] = [await load.run(1, ms), await load.run(CALLERS, ms)];
        if (round === 0) continue;
        latencies.push(one.p50Ms);
        rates.push(many.perSecond);
      }
    }
    print(...variants, await statementsOfAnAsk(boot));
  });
} finally {
  await Promise.all(askers.map((cluster) => cluster.stop()));
  await server.stop();
}

/** The node in this process serves no kind, so each ask crosses the link. */
async function start(boot, links, postgres, clusterName = links) {
  const config = { ...SETTINGS, links, clusterName };
  await boot(`serves-${clusterName}`, PROGRAM).start(config, { postgres });
  const cluster = new LocalCluster({ ...systemPorts(), allowPortZero: true });
  askers.push(cluster);
  await cluster.start({ ...config, store: postgresStore(new pg.Pool(postgres)) });
  const orders = entities(cluster, { name: 'orders' });
  const pay = (key, cents) => orders.get(key).ask({ type: 'pay', cents }, PATIENCE);
  return { pay, load: new Load(pay), latencies: [], rates: [] };
}

/** Uses a further cluster, since the proxy adds latency. The median leaves out background polls. */
async function statementsOfAnAsk(boot) {
  const proxy = await CountingProxy.start(server);
  try {
    const { pay } = await start(boot, 'store', proxy.options, 'counted');
    const counts = [];
    for (let asks = 0; asks < COUNTED_ASKS; asks += 1) {
      await pay('o', 1);
      counts.push((await proxy.settle()).requests);
    }
    return median(counts);
  } finally {
    await askers.at(-1).stop();
    proxy.stop();
  }
}

function print(tcp, store, statements) {
  const ratioOf = (figures) => median(store[figures].map((each, at) => each / tcp[figures][at]));
  report({
    name: 'links',
    title: `Asks to stored entities over both kinds of link${pooler ? ', behind PgBouncer' : ''}`,
    seeds: null,
    rows: [
      unjudged('1 caller, TCP: median latency', median(tcp.latencies) * 1_000, 'µs'),
      unjudged('1 caller, store: median latency', median(store.latencies) * 1_000, 'µs'),
      unjudged('latency, store to TCP', ratioOf('latencies'), 'times'),
      unjudged(`${CALLERS} callers, TCP: asks a second`, median(tcp.rates)),
      unjudged(`${CALLERS} callers, store: asks a second`, median(store.rates)),
      unjudged('throughput, store to TCP', ratioOf('rates'), 'times'),
    ],
    notes: [`Medians of ${rounds} rounds of ${ms} ms.`],
  });
  if (pooler) return;
  showGoals([
    judged(
      'statements of an ask through the store',
      { measured: statements },
      { atMost: MAX_STATEMENTS, isCount: true },
    ),
    judged(
      'throughput, store to TCP',
      { measured: ratioOf('rates') },
      { atLeast: MIN_THROUGHPUT_RATIO },
    ),
  ]);
}
