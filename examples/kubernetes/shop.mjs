// One pod of a shop. `POST /orders/o-17?cents=20` pays, on whatever pod the order lives.
import { createServer } from 'node:http';
import { setTimeout } from 'node:timers/promises';
import { Cluster, healthHandler, reply } from 'chartmesh';
import { defineKind, entities, postgresStore } from 'chartmesh/durable';
import pg from 'pg';
import { assign, setup } from 'xstate';

/** After SIGTERM, until the last machine of Kubernetes sends this pod no more requests. */
const DRAIN_MS = 5_000;

const { CHARTMESH_SECRET, CLUSTER_SECRET, DATABASE_URL, POD_IP, POD_NAME } = process.env;
const pool = new pg.Pool({ connectionString: DATABASE_URL });
// A lost connection is replaced with the next statement.
pool.on('error', (error) => console.error(error.message));

const order = setup({
  actions: {
    add: assign({ cents: ({ context, event }) => context.cents + event.cents }),
    tell: reply(({ context }) => context.cents),
  },
}).createMachine({ context: { cents: 0 }, on: { pay: { actions: ['add', 'tell'] } } });
// With `input`, the first payment creates its order.
const orderKind = defineKind({ name: 'orders', machine: order, input: () => undefined });
const orders = entities(Cluster, orderKind);

async function pay({ url, headers }, response) {
  const { pathname, searchParams } = new URL(url, 'http://shop');
  try {
    const event = { type: 'pay', cents: Number(searchParams.get('cents')) };
    // A client that retries sends the same `Idempotency-Key`, so that its payment counts once.
    const once = headers['idempotency-key'];
    const cents = await orders.get(pathname.slice('/orders/'.length)).ask(event, { once });
    response.end(`${cents}\n`);
  } catch (error) {
    console.error(error);
    response.writeHead(503).end();
  }
}

const health = healthHandler(Cluster);
// Before the start of the node, which `/readyz` has to report, too.
const http = createServer((request, response) =>
  health(request, response, () => pay(request, response)),
).listen(8080);

process.once('SIGTERM', async () => {
  // Kubernetes moves only new connections to other pods, so ask clients to reconnect.
  http.prependListener('request', (_, response) => response.setHeader('connection', 'close'));
  await setTimeout(DRAIN_MS);
  // Waits for the last answers.
  await new Promise((closed) => http.close(closed));
  await Cluster.stop();
  await pool.end();
});

await Cluster.start({
  nodeName: POD_NAME,
  advertiseHost: POD_IP,
  store: postgresStore(pool, { schema: 'chartmesh' }),
  clusterSecret: CLUSTER_SECRET ?? CHARTMESH_SECRET,
});
console.log(`${Cluster.getLocalNodeId()} runs`);
