// One node that serves entities, in a child process. Runs the commands of its parent.

import { defineKind, entities } from '../../dist/durable/index.js';
import { LocalCluster, systemPorts } from '../../dist/parts.js';
import { customerMachine, orderMachine, WAY_DOWN, WAY_UP } from './machines.mjs';
import { parcelKind } from './parcels.mjs';
import { FaultyStore, storeOf, withoutTcp } from './stores.mjs';

const ports = systemPorts();
const links = new Set();
let sharesOnlyStore = false;
const cluster = new LocalCluster({
  ...ports,
  network: noting(withoutTcp(ports.network, () => sharesOnlyStore)),
  secureStoreLinks: (plain, tls) => ports.secureStoreLinks(noting(plain), tls),
  allowPortZero: true,
});
const timeNow = () => Number(process.hrtime.bigint()) / 1e6;
const tell = (type, fields = {}) =>
  process.connected && process.send({ type, at: timeNow(), ...fields });
let store;

cluster.onNodeUp(({ id }) => tell('up', { nodeId: id }));
cluster.onNodeDown((nodeId, reason) => tell('down', { nodeId, reason }));
cluster.events$.subscribe((event) => {
  if (event.type.startsWith('entity') || event.type === 'warning')
    tell('event', { event: { ...event, error: String(event.error) } });
});

const commands = {
  async start(config, { ledger, idleMs, version = 1, hasWayDown = false, release, ...options }) {
    store = new FaultyStore(storeOf(options), options.lossRate);
    sharesOnlyStore = (config.links ?? 'tcp') !== 'tcp';
    await cluster.start({ ...config, store });
    const customerKind = defineKind({
      name: 'customers',
      machine: customerMachine,
      // The first message of an order creates its customer.
      input: () => undefined,
      idleMs,
    });
    const orderKind = defineKind({
      name: 'orders',
      machine: orderMachine(ledger, version),
      version,
      migrate: hasWayDown ? WAY_DOWN : WAY_UP,
      idleMs,
    });
    const customers = entities(cluster, customerKind);
    const orders = entities(cluster, orderKind);
    if (release) await entities(cluster, parcelKind(release)).started;
    await orders.started;
    await customers.started;
    return cluster.getLocalNodeId();
  },
  stop: () => cluster.stop(),
  /**
   * Suspends the process until SIGCONT. This is a command so that it runs between transactions.
   * Suspended within one, the process would keep a SQLite file locked.
   */
  freeze() {
    process.kill(process.pid, 'SIGSTOP');
  },
  stopAfterWrite(key) {
    store.stopsAfterWrite = key;
  },
  /** Resets all links to other nodes, as a firewall does. */
  cutLinks() {
    for (const link of links) link.destroy();
    links.clear();
  },
};

/** Wraps a network, so that each link is recorded in `links`. */
function noting(network) {
  return {
    dial: (to, done) =>
      network.dial(to, (dialled) => {
        if (dialled.ok) links.add(dialled.link);
        done(dialled);
      }),
    listen: (at, handlers) =>
      network.listen(at, {
        listening: (bound) => handlers.listening(bound),
        failed: (error) => handlers.failed(error),
        link: (link) => {
          links.add(link);
          handlers.link(link);
        },
      }),
  };
}

process.on('message', async ({ number, command, args }) => {
  try {
    tell('reply', { number, value: await commands[command](...args) });
  } catch (error) {
    tell('reply', { number, error: String(error?.stack ?? error) });
  }
});
process.on('disconnect', () => process.exit(cluster.getStatus() === 'stopped' ? 0 : 1));
// Stops on SIGTERM as a real service does. The process then exits by itself.
process.once('SIGTERM', async () => {
  await cluster.stop();
  process.removeAllListeners('disconnect').disconnect();
});
