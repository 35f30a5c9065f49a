// One node in a child process, for campaigns. Runs the commands of its parent, and reports events.
import { LocalCluster, systemPorts } from '../dist/parts.js';
import { counting } from './counting.mjs';

const totals = new Map();
const counters = {
  add: (name, by = 1) => totals.set(name, (totals.get(name) ?? 0) + by),
  get: (name) => totals.get(name) ?? 0,
};
const door = counting(systemPorts().network);
const ports = { ...systemPorts(), allowPortZero: true, counters, network: door.network };
const cluster = new LocalCluster(ports);
/** Loaded only for campaigns with requests, because other campaigns measure the memory. */
let load;
let caller;
/** The node reports once when its mesh reaches this size. */
let awaitedSize = Number.POSITIVE_INFINITY;
const connected = new Set();

ports.actors.behaviors.register('echo', (message) => message);

const timeNow = () => Number(process.hrtime.bigint()) / 1e6;
const tell = (type, fields = {}) =>
  process.connected && process.send({ type, at: timeNow(), ...fields });

function lookAtSize() {
  if (connected.size + 1 < awaitedSize) return;
  awaitedSize = Number.POSITIVE_INFINITY;
  tell('meshed', { cpuMs: cpuMs() });
}

function cpuMs() {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

cluster.onNodeUp(({ id }) => {
  connected.add(id);
  if (awaitedSize === Number.POSITIVE_INFINITY) tell('up', { nodeId: id });
  else lookAtSize();
});
cluster.onNodeDown((nodeId, reason) => {
  connected.delete(nodeId);
  tell('down', { nodeId, reason });
});
cluster.events$.subscribe((event) => {
  if (event.type === 'session.opened' && event.initiator === 'remote') door.settled(event.address);
  if (event.type === 'session.closed') tell('closed', { nodeId: event.nodeId, cause: event.cause });
  if (event.type === 'timer.late') tell('late', { lagMs: event.lagMs });
});

const commands = {
  async start(config, size) {
    awaitedSize = size ?? awaitedSize;
    tell('starting', { cpuMs: cpuMs() });
    await cluster.start(config);
    return cluster.getLocalNodeId();
  },
  stop: () => cluster.stop(),
  connectedIds: () => cluster.getConnectedNodes().map(({ id }) => id),
  setSecrets: (secrets) => cluster.setSecrets(secrets),
  secretUse: () => cluster.getSecretUse(),
  async aim(targets, everyMs) {
    const { Load } = await import('./load.mjs');
    load ??= new Load(cluster);
    return load.aim(targets, everyMs);
  },
  async startCalls(perSecond) {
    const { Caller } = await import('./caller.mjs');
    caller = new Caller(cluster, ports.actors, 'echo', perSecond);
  },
  stopCalls: () => caller.stop(),
  usage: () => ({
    at: timeNow(),
    cpuMs: cpuMs(),
    rssBytes: process.memoryUsage.rss(),
    maxPending: door.maxPending,
    refused: counters.get('links.refused'),
    recordsOut: counters.get('records.out'),
    bytesOut: counters.get('bytes.out'),
  }),
};

process.on('message', async ({ number, command, args }) => {
  try {
    tell('reply', { number, value: await commands[command](...args) });
  } catch (error) {
    tell('reply', { number, error: String(error) });
  }
});
// Without a parent, the process must end. After leaving the cluster, the process exits by itself.
process.on('disconnect', () => {
  if (cluster.getStatus() !== 'stopped') process.exit(1);
});
