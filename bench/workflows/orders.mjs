// The load of every compared program. Each caller creates an order with a new key, awaits its
// result, and then creates the next one.
import { runCommands } from '../durable/commands.mjs';
import { cpuMsOf, pssBytesOf } from '../support/process-usage.mjs';

export const STEPS = ['reserve', 'charge', 'ship'].slice(0, process.env.BENCH_STEPS);

let orderCount = 0;
let stepCount = 0;
let serverPid;

/** Names the server whose CPU time and memory count, in place of the option `serverPid`. */
export function measureServer(pid) {
  serverPid = pid;
}

/** The work of each step, which takes one turn of the event loop. */
export async function work(done) {
  stepCount += 1;
  await new Promise(setImmediate);
  return done + 1;
}

/**
 * Runs the commands of the parent process. `start` resolves to a function that runs one order, and
 * resolves to the output of its last step.
 */
export function serveOrders(start) {
  let order;
  runCommands({
    async start(config, options) {
      measureServer(options.serverPid);
      order = await start(config, options);
      return '';
    },
    run: (callers, ms) => (serverPid === undefined ? run : runWithServer)(order, callers, ms),
    memory,
  });
}

async function runWithServer(order, callers, ms) {
  const beforeMs = cpuMsOf(serverPid);
  const figures = await run(order, callers, ms);
  const serverCpuUs = ((cpuMsOf(serverPid) - beforeMs) * 1_000) / figures.count;
  return { ...figures, serverCpuUs, totalCpuUs: figures.cpuUs + serverCpuUs };
}

/** Reads the RSS first, since a collection may return memory to the system. */
function memory() {
  const rssBytes = process.memoryUsage.rss();
  globalThis.gc();
  const { heapUsed } = process.memoryUsage();
  return { rssBytes, liveBytes: heapUsed, serverBytes: pssBytesOf(serverPid) };
}

async function run(order, callers, ms) {
  const waits = [];
  const [from, usedBefore] = [performance.now(), process.cpuUsage()];
  await Promise.all(Array.from({ length: callers }, () => call(order, from + ms, waits)));
  const seconds = (performance.now() - from) / 1_000;
  const { user, system } = process.cpuUsage(usedBefore);
  if (stepCount !== STEPS.length * orderCount) {
    throw new Error(`${orderCount} orders have run ${stepCount} steps`);
  }
  waits.sort((a, b) => a - b);
  return {
    count: waits.length,
    perSecond: waits.length / seconds,
    p50Ms: waits[Math.floor(waits.length / 2)],
    cpuUs: (user + system) / waits.length,
  };
}

async function call(order, until, waits) {
  for (let startedAt = performance.now(); startedAt < until;) {
    orderCount += 1;
    const key = `o-${orderCount}`;
    const result = await order(key, { customer: key.slice(-2) });
    if (result !== STEPS.length) throw new Error(`${key}: the result is ${result}`);
    const now = performance.now();
    waits.push(now - startedAt);
    startedAt = now;
  }
}
