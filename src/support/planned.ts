/** Helpers that coalesce repeated requests into one scheduled call. */
import type { Clock, Timer } from '../ports.ts';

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
