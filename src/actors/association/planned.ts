/** Helpers that coalesce repeated requests into one scheduled call, and a timeout for promises. */
import type { Clock, Timer } from '../../ports.ts';

/** Returns a function that schedules one call of `run` for the end of the current tick. */
export function oncePerTurn(clock: Clock, run: () => void): () => void {
  let isPlanned = false;
  return () => {
    if (isPlanned) return;
    isPlanned = true;
    clock.endOfTurn(() => {
      isPlanned = false;
      run();
    });
  };
}

/** Calls `run` once the event loop has polled for I/O, and as soon afterwards as the clock can. */
export function atEndOfPoll(clock: Clock, run: () => void): void {
  if (clock.endOfPoll) clock.endOfPoll(run);
  else clock.afterPoll(run);
}

export interface Pause {
  /** Schedules the call, unless it is already scheduled. */
  plan(): void;
  stop(): void;
}

/** Calls `run` once, `delayMs` after the first `plan`. Further requests do not postpone it. */
export function pauseBefore(run: () => void, clock: Clock, delayMs: number): Pause {
  let timer: Timer = null;
  const end = () => {
    timer = null;
    run();
  };
  return {
    plan: () => {
      timer ??= clock.setTimeout(end, delayMs);
    },
    stop: () => clock.clearTimeout(timer),
  };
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
