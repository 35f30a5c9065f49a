// The load of every compared program. Each caller creates an order with a new key, awaits its
// result, and then creates the next one.
import { runCommands } from '../durable/commands.mjs';

export const STEPS = ['reserve', 'charge', 'ship'];

let orderCount = 0;
let stepCount = 0;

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
      order = await start(config, options);
      return '';
    },
    run: (callers, ms) => run(order, callers, ms),
  });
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
    rssMiB: process.memoryUsage.rss() / 2 ** 20,
  };
}

async function call(order, until, waits) {
  for (let startedAt = performance.now(); startedAt < until; ) {
    orderCount += 1;
    const key = `o-${orderCount}`;
    const result = await order(key, { customer: key.slice(-2) });
    if (result !== STEPS.length) throw new Error(`${key}: the result is ${result}`);
    const now = performance.now();
    waits.push(now - startedAt);
    startedAt = now;
  }
}
