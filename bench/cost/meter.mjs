// Counts function calls with V8's precise coverage. That also turns the optimizer off, so the
// number of allocated bytes is reproducible.
import { readFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { GCProfiler, getHeapStatistics, promiseHooks } from 'node:v8';
import pg from 'pg';
import { nameOf } from '../support/profile.mjs';

const RUNS = 64;
const QUIET_MS = 100;
const QUIET_TURNS = 6;
const MAX_BUSY_MS = 60_000;
const DIST = new URL('../../dist/', import.meta.url).href;

export class Meter {
  #session = new Session();
  #tally = { timers: 0, statements: 0, promises: 0 };
  #busyClients = new Set();
  /**
   * The frozen times while the clock is stopped, or null. No poll or lease renewal runs meanwhile.
   */
  #stopped = null;

  static async start() {
    const meter = new Meter();
    meter.#session.connect();
    await meter.#session.post('Profiler.enable');
    await meter.#session.post('Profiler.startPreciseCoverage', { callCount: true });
    return meter;
  }

  /** Wraps the system's clock, to count its timers and to stop it. */
  clockOf(system) {
    return {
      ...system,
      now: () => this.#stopped?.now ?? performance.now(),
      wallNow: () => this.#stopped?.wallNow ?? Date.now(),
      setTimeout: (fire, delayMs) => {
        this.#tally.timers += 1;
        return system.setTimeout(() => this.#stopped ?? fire(), delayMs);
      },
    };
  }

  /** Timers that become due until `resumeClock` never fire. */
  stopClock() {
    this.#stopped = { now: performance.now(), wallNow: Date.now() };
  }

  resumeClock() {
    this.#stopped = null;
  }

  /** Returns a `pg` pool whose statements are counted. */
  poolOf(options) {
    const [tally, busy] = [this.#tally, this.#busyClients];
    class Client extends pg.Client {
      query(...args) {
        tally.statements += 1;
        if (!busy.has(this)) this.once('drain', () => busy.delete(this));
        busy.add(this);
        return super.query(...args);
      }
    }
    return new pg.Pool({ ...options, Client });
  }

  /** Returns the mean cost of a call of `run`, which gets its number, after a warm-up. */
  async measure(run) {
    for (let index = 0; index < RUNS; index += 1) await run(index);
    await this.whenQuiet();
    await this.#session.post('Profiler.takePreciseCoverage');
    const tally = Object.assign(this.#tally, { timers: 0, statements: 0, promises: 0 });
    const stopHook = promiseHooks.onInit(() => {
      tally.promises += 1;
    });
    const bytes = await allocatedBy(async () => {
      for (let index = RUNS; index < 2 * RUNS; index += 1) await run(index);
    });
    stopHook();
    const { result } = await this.#session.post('Profiler.takePreciseCoverage');
    const own = result.filter(({ url }) => url.startsWith(DIST));
    const xstate = result.filter(({ url }) => url.includes('/node_modules/xstate/'));
    const totals = { calls: callsIn(own), ...tally, xstateCalls: callsIn(xstate), bytes };
    if (totals.calls === 0 || totals.statements === 0) throw new Error('nothing was counted');
    const functions = means([...callsByFunction(own)].sort()).filter(([, calls]) => calls > 0);
    return {
      counts: Object.fromEntries(means(Object.entries(totals))),
      functions: Object.fromEntries(functions),
    };
  }

  /** Resolves once no statement has been pending for `quietMs`. */
  async whenQuiet(quietMs = QUIET_MS) {
    for (let waitedMs = 0; waitedMs < MAX_BUSY_MS; waitedMs += quietMs) {
      const { statements } = this.#tally;
      const wasIdle = this.#busyClients.size === 0;
      await sleep(quietMs);
      // On a busy machine, the timer can fire before the node's own immediates.
      for (let turn = 0; turn < QUIET_TURNS; turn += 1) await nextTurn();
      if (wasIdle && this.#tally.statements === statements) return;
    }
    throw new Error('the idle node keeps sending statements');
  }
}

const means = (totals) => totals.map(([name, total]) => [name, Math.round(total / RUNS)]);

function callsIn(scripts) {
  return scripts
    .flatMap(({ functions }) => functions)
    .reduce((sum, { ranges }) => sum + ranges[0].count, 0);
}

function callsByFunction(scripts) {
  const calls = new Map();
  for (const { url, functions } of scripts) {
    const source = readFileSync(new URL(url), 'utf8');
    for (const { functionName, ranges } of functions.filter(({ ranges }) => ranges[0].count > 0)) {
      const lines = source.slice(0, ranges[0].startOffset).split('\n');
      const position = { lineNumber: lines.length - 1, columnNumber: lines.at(-1).length };
      const name = nameOf({ functionName, url, ...position });
      calls.set(name, (calls.get(name) ?? 0) + ranges[0].count);
    }
  }
  return calls;
}

async function allocatedBy(work) {
  const profiler = new GCProfiler();
  profiler.start();
  const before = getHeapStatistics().used_heap_size;
  await work();
  const grown = getHeapStatistics().used_heap_size - before;
  const freedBy = ({ beforeGC, afterGC }) =>
    beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
  return profiler.stop().statistics.reduce((sum, collection) => sum + freedBy(collection), grown);
}
