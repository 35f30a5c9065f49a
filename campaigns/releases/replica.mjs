// The process of one replica. It serves the work of one plan after another.
import { setTimeout as wait } from 'node:timers/promises';
import { BYSTANDERS } from './bystanders.mjs';
import { writeNote } from './ledger.mjs';
import { load, obey, startNode } from './member.mjs';
import { needsStore } from './plan.mjs';
import { serveShop, TARGETS } from './targets.mjs';

const TICK_MS = 200;
const MAX_OVERSLEPT_MS = 200;
const SHORT_AWAIT_MS = 5;

const cell = new Int32Array(new SharedArrayBuffer(4));
let oversleptMs = 0;
/** The node of the current run, and what belongs to it. */
let current;
let starting;

/** Holds the thread without using the CPU. After a late wake-up, the next block is shorter. */
function block(ms) {
  const until = performance.now() + ms - oversleptMs;
  Atomics.wait(cell, 0, 0, Math.max(0, ms - oversleptMs));
  oversleptMs = Math.min(performance.now() - until, MAX_OVERSLEPT_MS);
}

const STYLES = {
  blocks: block,
  awaits: (ms) => wait(ms),
  'blocks, then awaits'(ms) {
    block(ms);
    return wait(SHORT_AWAIT_MS);
  },
  'awaits, then blocks': (ms) => wait(SHORT_AWAIT_MS).then(() => block(ms)),
};

const DISTURBANCES = {
  stall() {},
  signal: () => void process.kill(process.pid, 'SIGTERM'),
  'cluster.stop': () => current.cluster.stop(),
  // The handle from before a reload stops nothing, so this waits for a reload that is under way.
  'replica.stop': async () => (await current.replica).stop(),
  async reload() {
    current.replica = current.serve();
    await current.replica;
  },
};

async function start({ run, index }) {
  const { plan, ledger } = run;
  const options = { nodeName: `replica-${index}`, stopOnSignals: true };
  const cluster = await startNode(run, options, plan.callers.some(needsStore));
  const workOf =
    ({ name, style, workMs }) =>
    ({ id }, taken) => {
      // The call that prepares a run has no id.
      if (id === null) return undefined;
      writeNote(ledger, { kind: 'start', caller: name, id, taken, replica: index });
      return STYLES[style](workMs);
    };
  const callers = plan.callers.filter(({ target }) => target === 'service');
  const serve = () => serveShop(cluster, callers, index, workOf);
  await cluster.actors.serve('stock', { count: (id) => id });
  const tick = () => writeNote(ledger, { kind: 'tick', replica: index, at: Date.now() });
  current = { cluster, serve, replica: await serve(), ticker: setInterval(tick, TICK_MS) };
  for (const caller of plan.callers) {
    await TARGETS[caller.target].host?.(cluster, caller, index, workOf(caller));
  }
  const addresses = {};
  for (const name of index === 0 ? plan.bystanders : []) {
    addresses[name] = await BYSTANDERS[name].host(cluster);
  }
  return addresses;
}

obey({
  /** Loads the build in advance, so that a replica which joins during a run is on time. */
  async load({ callers }) {
    await load('.');
    if (callers.some(needsStore)) await load('./durable');
  },

  start(request) {
    starting = start(request);
    return starting;
  },

  async disturb({ kind, stallMs }) {
    // A stall of an application comes from one of its timers.
    await wait(0);
    Atomics.wait(cell, 0, 0, stallMs);
    await DISTURBANCES[kind]();
  },

  async finish() {
    // A replica that joins may still be starting.
    await starting;
    clearInterval(current?.ticker);
    await current?.cluster.stop();
    return true;
  },
});
