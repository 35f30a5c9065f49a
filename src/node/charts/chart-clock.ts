import type { Clock } from '../../ports.ts';

export interface ChartClock {
  setTimeout(fire: (...args: unknown[]) => void, delayMs: number): unknown;
  clearTimeout(timer: unknown): void;
  /** The wall-clock time in milliseconds since 1970, for `cron`. */
  now(): number;
}

/** The clock of the node, in the form which XState expects. */
export function chartClock(clock: Clock): ChartClock {
  return {
    setTimeout: (fire: (...args: unknown[]) => void, delayMs: number) =>
      clock.setTimeout(() => fire(), delayMs),
    clearTimeout: (timer: unknown) => clock.clearTimeout(timer),
    now: () => clock.wallNow(),
  };
}
