// The process of the calling nodes. Each caller has a node, and one more visits the bystanders.
import { setTimeout as wait } from 'node:timers/promises';
import { BYSTANDERS } from './bystanders.mjs';
import { CHANGED_ID } from './ledger.mjs';
import { obey, startNode } from './member.mjs';
import { needsStore } from './plan.mjs';
import { PREPARING, TARGETS } from './targets.mjs';

const VISITS = 24;
const CANCEL_EVERY = 5;
const CANCEL_AFTER_MS = 50;
const MAX_KEY_TRIES = 600;
/** After this many keys, the search pauses, because a replica may still be waiting for its share. */
const KEY_TRIES_AT_ONCE = 10;
const KEY_PAUSE_MS = 300;

/** The nodes of the current run, and what belongs to them. */
let current;

const HABITS = {
  gateway: ({ count }, loadMs, call) => evenly(count, loadMs, call),
  volleys({ count, window }, loadMs, call) {
    // Equal groups would reuse a node's slots for pending asks in one pattern, which hides faults.
    const beginsGroup = (id) => [0, Math.floor(window / 3)].includes(id % window);
    return evenly(count, loadMs, call, beginsGroup);
  },
  batch: ({ count, window }, _, call) => inWindow(count, window, call),
  burst: ({ count }, _, call) => inWindow(count, count, call),
};

/** Makes calls, or groups of calls, at an even pace, whatever becomes of the earlier ones. */
async function evenly(count, loadMs, call, beginsGroup = () => true) {
  const [calls, beganAt] = [[], performance.now()];
  for (let id = 0; id < count; id += 1) {
    const earlyMs = beganAt + (id * loadMs) / count - performance.now();
    if (beginsGroup(id) && earlyMs > 0) await wait(earlyMs);
    calls.push(call(id));
  }
  await Promise.all(calls);
}

async function inWindow(count, window, call) {
  let next = 0;
  const lane = async () => {
    while (next < count) await call(next++);
  };
  await Promise.all(Array.from({ length: window }, lane));
}

/**
 * Finds keys that the replicas own in turn, beginning with replica 0. The owner of a key depends on
 * the nodes' ports, so fixed keys would give each run a different distribution of the load.
 */
async function spreadKeys(count, replicas, locate) {
  const keys = Array.from({ length: count }, () => null);
  for (let tries = 1; keys.includes(null); tries += 1) {
    if (tries > MAX_KEY_TRIES) throw new Error('a replica owns none of the keys');
    if (tries % KEY_TRIES_AT_ONCE === 0) await wait(KEY_PAUSE_MS);
    const owner = await locate(`key-${tries}`);
    const free = keys.findIndex((key, index) => key === null && index % replicas === owner);
    if (free >= 0) keys[free] = `key-${tries}`;
  }
  return keys;
}

async function prepareCaller(run, caller) {
  const { plan } = run;
  const waitForNodes = 1 + plan.replicas + plan.callers.length;
  const options = { nodeName: caller.name, waitForNodes, leaveTimeoutMs: 0 };
  const node = await startNode(run, options, needsStore(caller));
  current.nodes.push(node);
  const { call, locate } = await TARGETS[caller.target].connect(node, caller);
  const keys = caller.by === 'key' ? await spreadKeys(caller.keys, plan.replicas, locate) : [];
  return { caller, call, keys };
}

async function prepareBystander(name, address) {
  const visit = await BYSTANDERS[name].connect(current.nodes[0], address);
  // A bystander that never works would look the same on all builds.
  await visit(-1, PREPARING.timeoutMs);
  return { name, visit };
}

/** Writes the outcome of each call into `outcomes` as soon as it is known. */
async function makeCalls({ caller, call, keys }, loadMs, outcomes, ended) {
  const { timeoutMs, cancels, reusesInput } = caller;
  const shared = { type: 'work', id: CHANGED_ID, padding: 'x'.repeat(caller.inputBytes) };
  await wait(caller.startMs);
  await HABITS[caller.habit](caller, loadMs, async (id) => {
    if (ended.aborted) return;
    const isCancelled = cancels && id % CANCEL_EVERY === 0;
    const signal = isCancelled ? AbortSignal.timeout(CANCEL_AFTER_MS) : undefined;
    const input = reusesInput ? Object.assign(shared, { id }) : { ...shared, id };
    try {
      const calling = call(input, keys[id % keys.length], { timeoutMs, signal });
      shared.id = CHANGED_ID;
      await calling;
      outcomes.push({ id, end: 'succeeded' });
    } catch ({ delivered }) {
      outcomes.push({ id, end: signal?.aborted ? 'cancelled' : 'failed', delivered });
    }
  });
}

/** Writes into `failures` whether each visit has failed. The visits end when their host stops. */
function makeVisits(visit, { loadMs, disturbances, bystanderTimeoutMs }, failures) {
  const stops = disturbances.filter(
    ({ kind, replica }) => replica === 0 && (kind === 'signal' || kind === 'cluster.stop'),
  );
  const untilMs = Math.min(loadMs, ...stops.map(({ atMs }) => atMs));
  return evenly(Math.floor((VISITS * untilMs) / loadMs), untilMs, (id) =>
    visit(id, bystanderTimeoutMs).then(
      () => failures.push(false),
      () => failures.push(true),
    ),
  );
}

obey({
  /** Starts the node that the others use as their seed, and returns its id. */
  async start(run) {
    const visitor = await startNode(run, { nodeName: 'visitor', leaveTimeoutMs: 0 }, false);
    current = { plan: run.plan, nodes: [visitor] };
    return visitor.getLocalNodeId();
  },

  async prepare({ run, addresses }) {
    const { callers, bystanders } = run.plan;
    current.callers = await Promise.all(callers.map((caller) => prepareCaller(run, caller)));
    current.bystanders = await Promise.all(
      bystanders.map((name) => prepareBystander(name, addresses[name])),
    );
  },

  async play() {
    const { plan, callers, bystanders } = current;
    const [calls, visits, ending] = [{}, {}, new AbortController()];
    const work = [
      ...callers.map((each) => {
        calls[each.caller.name] = [];
        return makeCalls(each, plan.loadMs, calls[each.caller.name], ending.signal);
      }),
      ...bystanders.map(({ name, visit }) => {
        visits[name] = [];
        return makeVisits(visit, plan, visits[name]);
      }),
    ];
    await Promise.race([Promise.all(work), wait(plan.endMs)]);
    ending.abort();
    return { calls, visits };
  },

  async finish() {
    await Promise.all(current.nodes.map((node) => node.stop()));
    return true;
  },
});
