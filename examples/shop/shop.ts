/** A process of the shop: its database, its node of the cluster and its HTTP server. */
import { parseArgs } from 'node:util';
import { Cluster } from 'chartmesh';
import { consoleHandler } from 'chartmesh/console';
import { entities } from 'chartmesh/durable';
import { toNode } from 'chartmesh/web';
import { apiOf } from './api.ts';
import { openDatabase, writeInvoice } from './database.ts';
import { listen } from './http.ts';
import { reportKind, shipmentKind, showKind } from './kinds.ts';
import { pageFile } from './page/files.ts';
import { startProvider } from './provider.ts';
import { type Release, routesOf } from './routes.ts';
import { addSamples, UNDELIVERABLE } from './samples.ts';
import { services } from './services.ts';

/** `serveOrders` is all that differs between the versions. */
export async function runShop(serveOrders: () => Release): Promise<void> {
  const { PORT = '3000', CLUSTER_PORT, PROVIDER_URL } = process.env;
  const { values, positionals } = parseArgs({
    options: { samples: { type: 'boolean' } },
    allowPositionals: true,
  });
  const database = await openDatabase(positionals[0] ?? 'shop.db');
  const shops: string[] = [];
  const standIn = PROVIDER_URL ? null : await startProvider(shops);
  services.url = standIn?.url ?? PROVIDER_URL ?? '';
  // This precedes the start of the node, at which the shipments of incomplete samples continue.
  if (values.samples) for (const id of UNDELIVERABLE) standIn?.undeliverable.add(id);

  // The processes of one database find each other there.
  await Cluster.start({
    store: database.store,
    ...(CLUSTER_PORT && { port: Number(CLUSTER_PORT) }),
  });
  const shows = entities(Cluster, showKind);
  entities(Cluster, shipmentKind);
  const release = serveOrders();
  entities(Cluster, reportKind);
  release.orders.feed('invoices', writeInvoice);
  await release.orders.started;
  // The page sells this show. A creation with an equal input may be repeated at each start.
  await shows.create('premiere', { capacity: 96, centsPerSeat: 2_400 }, { timeoutMs: 60_000 });

  const api = apiOf(release.exposed, shows);
  const page = toNode(pageFile);
  const ops = consoleHandler(Cluster, {
    basePath: '/ops',
    title: 'Ticket shop',
    // A real shop reads its session here, and returns null for everyone but its staff.
    user: () => ({
      id: 'admin',
      may: ['retry', 'resolve', 'repair', 'send', 'forget', 'deadLetters', 'reveal'],
    }),
  });
  const mounts = new Map(Object.entries({ api: toNode(api), ops: toNode(ops), '': page, page }));
  const server = await listen(Number(PORT), routesOf(release, shows, database), mounts);
  shops.push(server.url);
  if (values.samples && standIn) await addSamples(standIn.refunds);
  standIn?.undeliverable.clear();
  console.log(`The shop is open at ${server.url}\nIts console is at ${server.url}/ops`);

  // npm repeats a Ctrl-C. With `once`, that second signal would kill the process during its stop.
  await new Promise((stop) => process.on('SIGINT', stop).on('SIGTERM', stop));
  api.close();
  await server.close();
  await Cluster.stop();
  await standIn?.close();
  await database.close();
}
