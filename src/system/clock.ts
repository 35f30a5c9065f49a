import { performance as nodePerformance } from 'node:perf_hooks';
import { FIXED } from '../limits.ts';
import type { Clock } from '../ports.ts';
import { runWithoutContext } from './no-context.ts';

// Captured at import, so that fake timers installed later by a test do not affect the node.
const { setTimeout, clearTimeout, setImmediate } = globalThis;
const monotonicMs = performance.now.bind(performance);
const wallMs = Date.now;
const nextTick = process.nextTick.bind(process);

const NS_PER_MS = 1e6;

/**
 * The clock of the machine. Its timers keep the process alive, as a running node should. All
 * functions run without an `AsyncLocalStorage` context.
 */
export const systemClock: Clock = {
  now: () => monotonicMs(),
  // `performance.now` counts from the start of the process, `hrtime` from that of the machine.
  machineStartedAt: monotonicMs() - Number(process.hrtime.bigint()) / NS_PER_MS,
  wallNow: () => wallMs(),
  busyMs: busyTimeReader(),
  setTimeout: (fire, delayMs) => new SystemTimer(fire, delayMs),
  clearTimeout: (timer) => {
    if (timer instanceof SystemTimer) timer.clear();
  },
  unref: (timer) => {
    if (timer instanceof SystemTimer) timer.unref();
  },
  endOfTurn: (run) => runWithoutContext(nextTick, run),
  // The poll phase may queue reads for one more round; a second `setImmediate` follows them all.
  afterPoll: (run) => {
    runWithoutContext(setImmediate, () => setImmediate(run));
  },
  endOfPoll: (run) => void runWithoutContext(setImmediate, () => run()),
};

/** Undefined on a runtime that does not implement `eventLoopUtilization`. */
function busyTimeReader(): Clock['busyMs'] {
  try {
    const utilization = nodePerformance.eventLoopUtilization.bind(nodePerformance);
    return Number.isFinite(utilization().active) ? () => utilization().active : undefined;
  } catch {
    return undefined;
  }
}

class SystemTimer {
  #handle: NodeJS.Timeout;

  constructor(fire: () => void, delayMs: number) {
    this.#handle = this.#start(fire, Math.max(0, delayMs));
  }

  clear(): void {
    clearTimeout(this.#handle);
  }

  unref(): void {
    this.#handle.unref?.();
  }

  #start(fire: () => void, delayMs: number): NodeJS.Timeout {
    const restMs = delayMs - FIXED.maxTimerMs;
    // Node.js truncates a fraction. Even a whole delay may fire a millisecond early.
    if (!(restMs > 0)) return runWithoutContext(setTimeout, fire, Math.ceil(delayMs));
    const goOn = () => {
      this.#handle = this.#start(fire, restMs);
    };
    return runWithoutContext(setTimeout, goOn, FIXED.maxTimerMs);
  }
}
