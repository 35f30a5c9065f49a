// Opens and breaks a hundred thousand sessions. Afterwards, none of their memory may remain:
//   node --expose-gc campaigns/endurance/cycles.mjs [--count 100000] [--every 1000] [--record]
// `npm run campaign` turns V8's compilers off: their growing code would hide a small leak.
import { getEventListeners } from 'node:events';
import { setTimeout as wait } from 'node:timers/promises';
import { TOPICS } from '../../dist/parts.js';
import { atMost, exactly, unjudged } from '../../harness/goals.mjs';
import { flag, readOptions, whole } from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';
import { lastShare, slope } from '../../harness/slope.mjs';
import { Pair } from './pair.mjs';

const values = readOptions({
  count: whole(100_000, { min: 2 }),
  every: whole(1_000),
  pairs: whole(4, { max: 100 }),
  record: flag,
});
if (!globalThis.gc) throw new Error('run it with node --expose-gc');
const { count } = values;
/**
 * The sessions between two measurements. It is capped, so that there is at least one measurement to
 * compare with the first.
 */
const every = Math.min(values.every, Math.floor(count / 2));
const JUDGED_SHARE = 0.8;
const MAX_SLOPE_BYTES = 1_024;
const MAX_PERCENT_PER_HOUR = 1;
/**
 * With fewer samples, a slope is noise. The short form then judges the growth in its second half,
 * because the heap grows by most of a megabyte during the first 1,500 sessions.
 */
const MIN_SAMPLES = 20;
const MAX_LATE_BYTES_PER_SESSION = 512;
const SETTLE_MS = 5_000;
/**
 * How the session ends in each of twenty consecutive cycles. A cut opens two sessions, and counts
 * twice.
 */
const MODES = [...Array(14).fill('call'), ...Array(3).fill('cut'), ...Array(3).fill('restart')];
const WEIGHT = { call: 1, cut: 2, restart: 1 };
/**
 * A node remembers a bounded number of its peers' past runs. That cache would look like a leak
 * while it fills, so the first cycles, which are not judged, are all restarts.
 */
const FILLING_TURNS = Math.min(values.pairs * TOPICS.maxLostRuns, count * (1 - JUDGED_SHARE));

const startedAt = performance.now();
const { signal } = new AbortController();
const pairs = Array.from({ length: values.pairs }, (_, index) => new Pair(index, signal));
await Promise.all(pairs.map((pair) => pair.start()));
const done = { call: 0, cut: 0, restart: 0 };
let cycles = 0;
let turns = 0;

await cycleUntil(every);
const base = await quietState();
/** Allocated in full at the start, so the measurements themselves cause no growth. */
const heap = new Float64Array(Math.ceil(count / every));
let rests = 0;
const uneven = [];
while (cycles < count) {
  await cycleUntil(Math.min(count, cycles + every));
  const state = await quietState(base.resources);
  heap[rests] = state.heapBytes;
  rests += 1;
  if (state.resources !== base.resources) uneven.push(`${cycles}: ${state.resources}`);
}
const samples = [...heap.subarray(0, rests)].map((y, rest) => ({ x: (rest + 2) * every, y }));
await Promise.all(pairs.map((pair) => pair.stop()));
const left = await resourcesWithin(SETTLE_MS, '');
const minutes = (performance.now() - startedAt) / 60_000;

report({
  name: 'endurance-cycles',
  title: 'A hundred thousand sessions, made and broken',
  seeds: null,
  rows: [
    exactly('sessions made and broken', count, Math.min(count, cycles)),
    ...heapRows(),
    exactly('rests with other handles, timers or listeners than the first', 0, uneven.length),
    { what: 'handles after stop()', goal: 'none', measured: left || 'none', ok: left === '' },
    unjudged('time', minutes, 'min'),
  ],
  notes: [
    `${done.call} times connect() and disconnect(), ${done.cut} times a link cut below the session
    (two sessions each), ${done.restart} times stop() and start() of a peer; real TCP, both ends in
    one process. At rest: ${base.resources}. The limit of accepted links per second is raised, and
    flap damping is off.`.replace(/\s+/g, ' '),
    `Heap after collection: ${samples
      .map(({ y }) => Math.round(y / 1_024))
      .filter(isShown)
      .join(', ')} KiB.`,
    ...uneven.slice(0, 5),
  ],
});

function heapRows() {
  if (samples.length < MIN_SAMPLES) {
    const [middle, last] = [samples.find(({ x }) => x >= count / 2), samples.at(-1)];
    const growth = (last.y - middle.y) / Math.max(1, last.x - middle.x);
    const what = 'growth of the heap per session in the second half';
    return [atMost(what, MAX_LATE_BYTES_PER_SESSION, growth, 'bytes')];
  }
  const perSession = slope(lastShare(samples, JUDGED_SHARE));
  const perHour = (perSession * count * 60) / minutes;
  const share = (100 * perHour) / (samples.at(-1)?.y ?? 0);
  return [
    atMost('growth of the heap per 1,000 sessions', MAX_SLOPE_BYTES, perSession * 1_000, 'bytes'),
    atMost('growth of the heap in an hour of this', MAX_PERCENT_PER_HOUR, share, '%'),
  ];
}

async function cycleUntil(target) {
  await Promise.all(
    pairs.map(async (pair) => {
      while (cycles < target) {
        const mode = turns < FILLING_TURNS ? 'restart' : MODES[turns % MODES.length];
        turns += 1;
        cycles += WEIGHT[mode];
        done[mode] += 1;
        await pair[mode]();
      }
    }),
  );
}

/**
 * Measures while there is no session or other work, so that all memory in use is memory that was
 * retained.
 */
async function quietState(wanted) {
  const resources = await resourcesWithin(SETTLE_MS, wanted);
  globalThis.gc();
  await wait(0);
  globalThis.gc();
  const { heapUsed, external } = process.memoryUsage();
  return { resources, heapBytes: heapUsed + external };
}

/**
 * The active resources of Node.js. Waits until they equal `wanted`, or without `wanted` until they
 * stop changing.
 */
async function resourcesWithin(ms, wanted) {
  const until = performance.now() + ms;
  let stable = 0;
  let last = '';
  while (performance.now() < until) {
    const now = resources();
    stable = now === last ? stable + 1 : 0;
    last = now;
    if (wanted === undefined ? stable >= 40 : now === wanted) break;
    await wait(10);
  }
  return last;
}

function resources() {
  const counts = new Map();
  // The timer of this function's wait has fired, and is not in the list.
  for (const kind of process.getActiveResourcesInfo())
    counts.set(kind, (counts.get(kind) ?? 0) + 1);
  for (const kind of ['TTYWrap', 'PipeWrap']) counts.delete(kind);
  const ofProcess = process
    .eventNames()
    .reduce((sum, name) => sum + process.listenerCount(name), 0);
  const ofSignal = getEventListeners(signal, 'abort').length;
  if (ofSignal > 0) counts.set('abort listeners', ofSignal);
  if (ofProcess > ownListeners()) counts.set('process listeners', ofProcess);
  return [...counts]
    .sort()
    .map(([kind, n]) => `${n} ${kind}`)
    .join(', ');
}

function ownListeners() {
  resources.own ??= process
    .eventNames()
    .reduce((sum, name) => sum + process.listenerCount(name), 0);
  return resources.own;
}

function isShown(_, index, all) {
  return index % Math.ceil(all.length / 20) === 0 || index === all.length - 1;
}
