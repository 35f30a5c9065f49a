// A worker or the producer of one measurement. It answers the calls of `measure.mjs`.
import { createRequire } from 'node:module';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { SYSTEMS } from './systems.mjs';

const BATCH = 1_000;
const NEIGHBOURS = 200;

/** All processes of a machine share this clock. */
const now = () => Number(process.hrtime.bigint()) / 1e6;
const runs = [];
let options;
let producer;
let release;
let released;
let statements = 0;

/** Resolves pg from the measured build, because a release may load another copy of it. */
function countStatements(dist) {
  const { prototype } = createRequire(dist)('pg').Client;
  const { query } = prototype;
  prototype.query = function (...args) {
    statements += 1;
    return query.apply(this, args);
  };
}

async function work({ id, sentAt }) {
  if (released) await released;
  const startedAt = now();
  await (options.jobMs > 0 ? sleep(options.jobMs) : nextTurn());
  runs.push([id, startedAt, now(), sentAt]);
}

const CALLS = {
  async start(given) {
    options = { ...given, ...(given.importer && (await import(given.importer))) };
    if (options.dist) countStatements(options.dist);
    if (options.isHeld) {
      released = new Promise((resolve) => {
        release = resolve;
      });
    }
    producer = await SYSTEMS[options.system][options.role](options, work);
  },
  async add() {
    for (let first = 0; first < options.jobs; first += BATCH) {
      const ids = Array.from(
        { length: Math.min(BATCH, options.jobs - first) },
        (_, at) => first + at,
      );
      await producer.add(ids.map((id) => ({ id, to: `user-${id}@example.com`, topic: 'news' })));
    }
  },
  /** Adds a burst to one key at once. Meanwhile 200 other keys get one item each, 10 ms apart. */
  async addBesideBurst() {
    const burst = Array.from({ length: options.jobs - NEIGHBOURS }, (_, id) => ({ id }));
    const added = [producer.add(burst)];
    for (let id = burst.length; id < options.jobs; id += 1) {
      added.push(producer.add([{ id, key: `neighbour-${id}`, sentAt: now() }]));
      await sleep(10);
    }
    await Promise.all(added);
  },
  usage() {
    const { userCPUTime, systemCPUTime, maxRSS } = process.resourceUsage();
    return { cpuMs: (userCPUTime + systemCPUTime) / 1_000, rssMiB: maxRSS / 1_024, statements };
  },
  liveHeap() {
    globalThis.gc();
    return process.memoryUsage().heapUsed;
  },
  release: () => release?.(),
  isReady: () => producer.isReady?.() ?? true,
  isDrained: () => producer.isDrained(),
  finished: () => runs.length,
  runs: () => runs,
};

process.on('message', async ({ call, value }) => process.send({ value: await CALLS[call](value) }));
process.on('disconnect', () => process.exit());
