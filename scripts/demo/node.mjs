// One node of the demo. Started by demo.mjs, the node reports to its parent. Started by hand, the
// node prints its events:
//
//   node scripts/demo/node.mjs --name d --seed a@127.0.0.1:4369 [--port 4372] [--transitions]
//
// Every node may run orders, and the parent chooses the one that takes them.
import { parseArgs } from 'node:util';
import { sqliteStore } from '../../dist/durable/index.js';
import { createCluster } from '../../dist/index.js';
import { freePort } from '../../harness/free-port.mjs';
import { watchCharts } from './charts.mjs';
import { moveLine, peerLine } from './lines.mjs';
import { order, takeOrders } from './orders.mjs';
import { SECRET } from './secret.mjs';
import { serveOrders } from './shipping.mjs';

const { values: options } = parseArgs({
  options: {
    name: { type: 'string' },
    port: { type: 'string' },
    store: { type: 'string' },
    seed: { type: 'string', multiple: true, default: [] },
    transitions: { type: 'boolean' },
  },
});
if (!options.name) {
  console.error('usage: node scripts/demo/node.mjs --name d --seed a@127.0.0.1:4369 [--port 4372]');
  process.exit(2);
}

const startedMs = clockMs();
const isChild = process.send !== undefined;
const cluster = createCluster();
cluster.actors.behaviors.register('order', order);
const payHere =
  options.store && serveOrders(cluster, options.name, (move) => tell({ type: 'move', ...move }));

// All events for the parent or the reader.
cluster.onNodeUp(({ id }) => tell({ type: 'up', id }));
cluster.onNodeDown((id, reason) => tell({ type: 'down', id, reason }));
cluster.events$.subscribe((event) => {
  if (event.type === 'session.opened') tell({ type: 'life', id: event.nodeId, uid: event.uid });
});

for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, onSignal);
if (isChild) {
  process.on('message', (message) => {
    if (message === 'stop') leave();
    if (message === 'take orders') takeOrders(cluster);
    if (message === 'pay') payHere().catch((error) => console.error(error.message));
  });
  // Without a parent the node must end, for any reason of the parent's end.
  process.on('disconnect', leave);
  // The event `disconnect` never arrives if the parent ended while this program was loading.
  if (!process.connected) process.exit();
}

try {
  await cluster.start({
    nodeName: options.name,
    host: '127.0.0.1',
    port: options.port === undefined ? await freePort() : Number(options.port),
    ...(options.store ? { store: sqliteStore(options.store) } : { seeds: options.seed }),
    clusterSecret: SECRET,
    heartbeatIntervalMs: 1_000,
    // The story already says that a node is lost, so only errors are printed.
    logger: { debug() {}, info() {}, warn() {}, error: (_event, line) => console.error(line) },
    inspect: watchCharts((move) => tell({ type: 'move', ...move })),
  });
  tell({ type: 'running', id: cluster.getLocalNodeId() });
} catch (error) {
  tell({ type: 'failed', message: error.message });
  process.exitCode = 1;
  if (isChild) process.disconnect();
}

function tell(message) {
  if (!isChild) return print(message);
  if (process.connected) process.send({ ...message, atMs: clockMs() });
}

function print(message) {
  const atMs = clockMs() - startedMs;
  switch (message.type) {
    case 'move':
      return options.transitions && console.log(moveLine({ ...message, atMs, node: options.name }));
    case 'up':
    case 'down':
      return console.log(peerLine({ ...message, atMs, node: options.name }));
    case 'running':
      return console.log(`${message.id} is running; Ctrl+C ends it.`);
    case 'failed':
      return console.error(message.message);
    default:
  }
}

/** Ctrl+C also reaches the child processes. They wait for a command of the parent. */
function onSignal(signal) {
  if (!isChild || signal === 'SIGTERM') leave();
}

/** After `stop()`, only the channel to the parent keeps the process alive. */
async function leave() {
  await cluster.stop();
  if (isChild && process.connected) process.disconnect();
}

/** A monotonic time, comparable between the processes of a machine, unlike `performance.now()`. */
function clockMs() {
  return Number(process.hrtime.bigint()) / 1e6;
}
