/** Waits on an injected clock, which the timers of Node.js cannot do. */
import type { Clock } from '../ports.ts';

export function pause(clock: Clock, ms: number): Promise<void> {
  return new Promise((resolve) => {
    clock.setTimeout(resolve, ms);
  });
}

/**
 * Resolves to true when `work` resolves, or to false on timeout. Rejects if `work` rejects first.
 */
export function doneWithin(
  limitMs: number,
  work: Promise<unknown>,
  clock: Clock,
): Promise<boolean> {
  return new Promise((resolve, reject: (error: unknown) => void) => {
    const timer = clock.setTimeout(() => resolve(false), limitMs);
    const clear = () => clock.clearTimeout(timer);
    work.then(clear, clear);
    work.then(() => resolve(true), reject);
  });
}

/** Resolves when `work` has settled, or after `ms` at the latest. It never rejects. */
export async function atMost(clock: Clock, ms: number, work: Promise<unknown>): Promise<void> {
  await doneWithin(ms, work, clock).catch(() => {});
}
