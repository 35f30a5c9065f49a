/**
 * Tells checkpoints from reports that are only for display, such as the text of a streamed answer.
 * A checkpoint can excuse a failed attempt, because the next attempt has less work to do.
 */
import { STEPS } from '../../limits/steps.ts';
import type { RunArgs, StepArgs, StepRules } from './attempts.ts';

/**
 * Wraps a step's function, so that each report says whether the function has read `progress`. A
 * function that ignores `progress` starts from nothing in each attempt, whatever it has reported.
 */
export function watchingProgress<TRest extends readonly unknown[], TResult>(
  run: (args: StepArgs<unknown>, ...rest: TRest) => TResult,
): (args: RunArgs, ...rest: TRest) => TResult {
  return ({ input, key, attempt, signal, progress, report }, ...rest) => {
    let isResumable = false;
    const args = {
      input,
      key,
      attempt,
      signal,
      get progress() {
        isResumable = true;
        return progress;
      },
      set progress(value) {
        progress = value;
      },
      report: (value: unknown) => report(value, isResumable),
    };
    return run(args, ...rest);
  };
}

/** Whether a new checkpoint can excuse the attempt with this number. */
export function mayBeExcused({ atMostOnce }: StepRules, attempt: number): boolean {
  return !atMostOnce && attempt <= STEPS.maxExcusedAttempts;
}

/**
 * A string for comparing reports in plain XState, which also runs in browsers. It is undefined for
 * a value with a cycle, which an entity would refuse to store.
 */
export function comparable(progress: unknown): string | undefined {
  try {
    return JSON.stringify(progress, (_, value) => {
      if (typeof value === 'bigint') return `${value}n`;
      return value instanceof Map || value instanceof Set ? [...value] : value;
    });
  } catch {
    return undefined;
  }
}
