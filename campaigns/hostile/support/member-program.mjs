// A legitimate node in a child process. Runs the commands of its parent, and counts events.
import { createTestCluster } from '../../../dist/testing/index.js';
import { Vigil } from '../../../harness/vigil.mjs';
import { bareListener } from './bare-listener.mjs';
import { Requests } from './requests.mjs';

const totals = new Map();
const add = (name, by = 1) => totals.set(name, (totals.get(name) ?? 0) + by);
const counters = { add, get: (name) => totals.get(name) ?? 0 };
const cluster = createTestCluster({ counters });
const vigil = new Vigil();
const requests = new Requests(cluster);
/**
 * Names of attackers, of invented nodes and of former members. Their events do not count as losses.
 */
const hostile = /^(evil|many|former)/;

const tell = (message) => process.connected && process.send(message);
const isLegitimate = (nodeId) => !hostile.test(nodeId);

// The longest silence of each legitimate node.
const heard = new Map();
let longestSilenceMs = 0;
const beats = setInterval(() => {
  if (cluster.getStatus() !== 'running') return;
  for (const { id, lastHeartbeatAt } of cluster.getConnectedNodes()) {
    const before = heard.get(id);
    if (!isLegitimate(id) || before === lastHeartbeatAt) continue;
    if (before) longestSilenceMs = Math.max(longestSilenceMs, lastHeartbeatAt - before);
    heard.set(id, lastHeartbeatAt);
  }
}, 20).unref();

/** Processor time of requested garbage collections, which belong to the measurement. */
let collectingMs = 0;

function cpuMs() {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

function collect() {
  const before = cpuMs();
  globalThis.gc();
  collectingMs += cpuMs() - before;
}

let losses = [];
/** The peers whose session has moved to a new link, once for each move. */
let replaced = [];
cluster.onNodeUp(({ id }) => isLegitimate(id) && tell({ type: 'up', nodeId: id }));
cluster.onNodeDown((nodeId, reason) => {
  heard.delete(nodeId);
  if (isLegitimate(nodeId)) losses.push(`nodeDown ${nodeId} ${reason}`);
});
cluster.events$.subscribe((event) => {
  if (event.type === 'session.closed') {
    if (!isLegitimate(event.nodeId)) add(`ended ${event.cause}`);
    else if (event.cause === 'replaced') replaced.push(event.nodeId);
    else losses.push(`session of ${event.nodeId}: ${event.cause}`);
  }
  if (event.type === 'session.opened') add('sessions opened');
  if (event.type === 'observer.failed' || event.type === 'warning') losses.push(String(event.code));
});

const commands = {
  async start(config) {
    await cluster.start(config);
    return cluster.getLocalNodeId();
  },
  stop: () => cluster.stop(),
  /** The error of a failed attempt, or null. */
  refusal: (target) =>
    cluster.connect(target).then(
      () => null,
      ({ reason }) => reason,
    ),
  pingAll: async (ids) => (await Promise.all(ids.map((id) => cluster.ping(id)))).every(Boolean),
  startRequests: (targets, perSecond) => requests.start(targets, perSecond),
  listenBarely: () => bareListener(),
  takeRequests: () => requests.take(),
  endSpell: () => requests.endSpell(),
  stopRequests: () => requests.stop(),
  /** Restarts all counters. */
  reset() {
    vigil.reset();
    longestSilenceMs = 0;
    losses = [];
    replaced = [];
    totals.clear();
  },
  figures(collects) {
    if (collects) collect();
    const { rss, heapUsed, external } = process.memoryUsage();
    return {
      rssBytes: rss,
      heldBytes: heapUsed + external,
      cpuMs: cpuMs() - collectingMs,
      longestGapMs: vigil.longestGapMs,
      longestStallMs: vigil.longestStallMs,
      longestSilenceMs,
      losses,
      replaced,
      totals: Object.fromEntries(totals),
      nodes: cluster.getNodes().length,
    };
  },
};

process.on('message', async ({ number, command, args }) => {
  try {
    tell({ type: 'reply', number, value: await commands[command](...args) });
  } catch (error) {
    tell({ type: 'reply', number, error: String(error) });
  }
});
// Without a parent, the process must end.
process.on('disconnect', () => {
  clearInterval(beats);
  process.exit(1);
});
