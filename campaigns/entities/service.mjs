// A service of entities in real processes: three nodes that serve, and one in this process that
// asks. All of them find each other through the store.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { entities } from '../../dist/durable/index.js';
import { LocalCluster, openDatabase, systemPorts } from '../../dist/parts.js';
import { withProcesses } from '../../harness/fleet.mjs';
import { freePort } from '../../harness/free-port.mjs';
import { text } from '../../harness/options.mjs';
import { PostgresServer } from '../../harness/postgres-server.mjs';
import { storeOf, withoutTcp } from './stores.mjs';

const PROGRAM = new URL('node.mjs', import.meta.url);
export const NODES = ['n0', 'n1', 'n2'];
export const FIVE_NODES = [...NODES, 'n3', 'n4'];
/** The option `--links`. With `auto` or `store`, five nodes share nothing but PostgreSQL. */
export const LINKS = text('tcp', 'tcp, auto or store', (name) => /^(tcp|auto|store)$/.test(name));
/** The results of a run with links through the store are recorded under their own name. */
export const recordName = (name, links) => (links === 'tcp' ? name : `${name}-links`);
/** How long the PostgreSQL server is down before it is restarted. */
const CRASH_MS = 1_000;
/** Longer than a silent node stays the owner of its entities. */
const LOCKED_MS = 4_500;
const SETTINGS = {
  host: '127.0.0.1',
  clusterSecret: 'a secret that outlives each of them',
  reconnectBaseDelayMs: 50,
  reconnectMaxDelayMs: 500,
};

/** Creates an order. Its machine notes each effect under the key in its input. */
export const createOrder = (orders, key, options = { timeoutMs: 30_000 }) =>
  orders.create(key, { key }, options);

export const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/**
 * Runs `work` with the service, and stops all its processes afterwards. `lossRate` is the fraction
 * of the store's replies that are lost. With `release`, the nodes also serve that release of
 * parcels.mjs.
 */
export async function withService(setup, work) {
  const { store = 'postgres', lossRate = 0, links = 'tcp', release } = setup;
  const { serving = links === 'tcp' ? NODES : FIVE_NODES } = setup;
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-entities-'));
  const server = store === 'postgres' ? await PostgresServer.start() : null;
  const options = {
    ...{ ledger: join(folder, 'ledger'), idleMs: 2_000, lossRate, release },
    ...(server ? { postgres: server.options } : { sqlite: join(folder, 'entities.db') }),
  };
  const system = systemPorts();
  const network = withoutTcp(system.network, () => links !== 'tcp');
  const cluster = new LocalCluster({ ...system, network });
  try {
    await withProcesses(async (boot) => {
      const names = [...serving, 'asker'];
      const ports = Object.fromEntries(
        await Promise.all(names.map(async (name) => [name, await freePort()])),
      );
      const configOf = (name) => ({ ...SETTINGS, links, nodeName: name, port: ports[name] });
      const nodes = {};
      const start = async (name, changes = {}) => {
        nodes[name] = boot(name, PROGRAM);
        await nodes[name].start(configOf(name), { ...options, ...changes });
      };
      await Promise.all(serving.map((name) => start(name)));
      await cluster.start({ ...configOf('asker'), store: storeOf(options) });
      const orders = entities(cluster, { name: 'orders' });
      const customers = entities(cluster, { name: 'customers' });
      await orders.started;
      const interruptStore = () => (server ? crash(server) : lockFile(options.sqlite));
      const effects = () => readFileSync(options.ledger, 'utf8').trim().split('\n').map(JSON.parse);
      await work({
        cluster,
        nodes,
        serving,
        start,
        server,
        interruptStore,
        orders,
        customers,
        effects,
      });
    });
  } catch (error) {
    // Print the error now. Stopping fails the open calls of the load, and one of those errors would
    // end the process before this one is shown.
    console.error(error);
    throw error;
  } finally {
    await cluster.stop();
    await server?.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

async function crash(server) {
  await server.crash();
  await pause(CRASH_MS);
  await server.restart();
}

/** Locks the SQLite file, like another program with a long write transaction. */
async function lockFile(file) {
  const database = openDatabase(file);
  database.exec('pragma busy_timeout = 5000; begin immediate');
  await pause(LOCKED_MS);
  database.exec('rollback');
  database.close();
}
