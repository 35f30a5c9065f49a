// The methods of the benchmark of overload. They block or sleep in place of computing, so that many
// replicas can share a few cores. Each returns the milliseconds of capacity that it has used.
import { setImmediate as nextTick, setTimeout as sleep } from 'node:timers/promises';

/** The calls per second that a replica can answer with each of `METHODS`. */
export const CAPACITY = 50;
const CALL_MS = 1_000 / CAPACITY;
const SLICES = 4;
const POOL_SIZE = 4;

const cell = new Int32Array(new SharedArrayBuffer(4));

function block(ms) {
  const beganAt = performance.now();
  Atomics.wait(cell, 0, 0, ms);
  return performance.now() - beganAt;
}

async function blockAfterAwait() {
  await sleep(1);
  return block(CALL_MS);
}

async function blockInSlices() {
  let usedMs = 0;
  for (let slice = 0; slice < SLICES; slice += 1) {
    usedMs += block(CALL_MS / SLICES);
    await nextTick();
  }
  return usedMs;
}

const pool = { free: POOL_SIZE, waiting: [] };

async function query() {
  if (pool.free > 0) pool.free -= 1;
  else await new Promise((resolve) => pool.waiting.push(resolve));
  const beganAt = performance.now();
  await sleep(CALL_MS * POOL_SIZE);
  if (pool.waiting.length > 0) pool.waiting.shift()();
  else pool.free += 1;
  return (performance.now() - beganAt) / POOL_SIZE;
}

export const METHODS = {
  synchronous: { run: () => block(CALL_MS) },
  'after an await': { run: blockAfterAwait, concurrency: 2 },
  'in slices': { run: blockInSlices, concurrency: 2 },
  pool: { run: query, concurrency: POOL_SIZE },
};

/** For three replicas of which one has a fault. */
export const UNEQUAL_METHODS = {
  quick: { run: () => sleep(10, 0) },
  slow: { run: () => block(200) },
};
