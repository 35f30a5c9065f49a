// Asks to stored entities of another node, over TCP and over a link through PostgreSQL:
//   node bench/durable/links.mjs [--rounds 7] [--ms 1000] [--pooler]
// Each kind of link has its own cluster. They take turns, so a slow moment affects both alike.
import pg from 'pg';
import { withProcesses } from '../../campaigns/support/fleet.mjs';
import { atLeast, atMost, unjudged } from '../../campaigns/support/goals.mjs';
import { flag, readOptions, whole } from '../../campaigns/support/options.mjs';
import { PostgresServer } from '../../campaigns/support/postgres-server.mjs';
import { report } from '../../campaigns/support/report.mjs';
import { entities, postgresStore } from '../../dist/durable/index.js';
import { LocalCluster, systemPorts } from '../../dist/parts.js';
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
const MAX_LATENCY_RATIO = 3;
const MIN_THROUGHPUT_RATIO = 0.5;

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
    print(...variants);
  });
} finally {
  await Promise.all(askers.map((cluster) => cluster.stop()));
  await server.stop();
}

/** The node in this process serves no kind, so each ask crosses the link. */
async function start(boot, links, postgres) {
  const config = { ...SETTINGS, links, clusterName: links };
  await boot(`serves-${links}`, PROGRAM).start(config, { postgres });
  const cluster = new LocalCluster({ ...systemPorts(), allowPortZero: true });
  askers.push(cluster);
  await cluster.start({ ...config, store: postgresStore(new pg.Pool(postgres)) });
  const orders = entities(cluster, { name: 'orders' });
  const load = new Load((key, cents) => orders.get(key).ask({ type: 'pay', cents }, PATIENCE));
  return { load, latencies: [], rates: [] };
}

function print(tcp, store) {
  const ratioOf = (figures) => median(store[figures].map((each, at) => each / tcp[figures][at]));
  const judged = (goal, what, limit, value) =>
    pooler ? unjudged(what, value, 'times') : goal(what, limit, value, 'times');
  report({
    name: 'links',
    title: `Asks to stored entities over both kinds of link${pooler ? ', behind PgBouncer' : ''}`,
    seeds: null,
    rows: [
      unjudged('1 caller, TCP: median latency', median(tcp.latencies) * 1_000, 'µs'),
      unjudged('1 caller, store: median latency', median(store.latencies) * 1_000, 'µs'),
      judged(atMost, 'latency, store to TCP', MAX_LATENCY_RATIO, ratioOf('latencies')),
      unjudged(`${CALLERS} callers, TCP: asks a second`, median(tcp.rates)),
      unjudged(`${CALLERS} callers, store: asks a second`, median(store.rates)),
      judged(atLeast, 'throughput, store to TCP', MIN_THROUGHPUT_RATIO, ratioOf('rates')),
    ],
    notes: [`Medians of ${rounds} rounds of ${ms} ms.`],
  });
}
