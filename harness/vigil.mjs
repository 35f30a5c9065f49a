// Measures the longest time for which the event loop of this process is blocked.

const TICK_MS = 5;

export class Vigil {
  #lastAt = performance.now();
  #lastCpuMs = cpuMs();
  /** The longest time between two ticks, including the time of other busy processes. */
  longestGapMs = 0;
  /** The longest time between two ticks in processor time of this process only. */
  longestStallMs = 0;

  constructor() {
    setInterval(() => this.#tick(), TICK_MS).unref();
  }

  /** Ignores all earlier measurements. */
  reset() {
    this.#lastAt = performance.now();
    this.#lastCpuMs = cpuMs();
    this.longestGapMs = 0;
    this.longestStallMs = 0;
  }

  #tick() {
    const [now, cpu] = [performance.now(), cpuMs()];
    const gapMs = Math.max(0, now - this.#lastAt - TICK_MS);
    this.longestGapMs = Math.max(this.longestGapMs, gapMs);
    this.longestStallMs = Math.max(this.longestStallMs, Math.min(gapMs, cpu - this.#lastCpuMs));
    [this.#lastAt, this.#lastCpuMs] = [now, cpu];
  }
}

function cpuMs() {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}
