/** Rules for restarts: whether an actor is started again after its end, and when. */
import type { EndReason } from '../association/actor-table.ts';

export interface RestartPolicy {
  /**
   * When to restart. `always` also restarts an actor that has finished normally. An actor that was
   * stopped is never restarted.
   */
  readonly when: 'never' | 'onError' | 'always';
  /**
   * The maximum number of restarts within `withinMs`. If the actor ends again after that, it is not
   * restarted. 1 to 1,000, default 5.
   */
  readonly maxRestarts: number;
  /** The period for `maxRestarts`, up to a day. Default 30,000. */
  readonly withinMs: number;
  /**
   * The minimum backoff before a restart. The actual backoff is random. Its upper bound is twice
   * this value for the first restart, and doubles with each further restart. Default 100.
   */
  readonly minDelayMs: number;
  /** The maximum backoff before a restart, which may be at most an hour. Default 5,000. */
  readonly maxDelayMs: number;
}

/** The decision after an end. */
export type RestartVerdict =
  /** `restarts` are the times of recent restarts, for the next decision. */
  | { readonly does: 'restart'; readonly delayMs: number; readonly restarts: readonly number[] }
  | { readonly does: 'end' }
  /** The policy would restart the actor, but the limit of restarts is reached. */
  | { readonly does: 'give_up' };

export const RESTART_DEFAULTS: RestartPolicy = {
  when: 'never',
  maxRestarts: 5,
  withinMs: 30_000,
  minDelayMs: 100,
  maxDelayMs: 5_000,
};

const HOUR_MS = 3_600_000;
/** The upper bound of `maxRestarts`, because each actor stores the time of each recent restart. */
const MAX_RESTARTS = 1_000;
const RANGES = {
  maxRestarts: MAX_RESTARTS,
  withinMs: 24 * HOUR_MS,
  minDelayMs: HOUR_MS,
  maxDelayMs: HOUR_MS,
} as const;
const TIMES = ['never', 'onError', 'always'] as const;

/** Returns why the policy is invalid, beginning with the name of the field, or null. */
export function restartProblem(policy: RestartPolicy): string | null {
  if (!TIMES.includes(policy.when)) return `when must be one of ${TIMES.join(', ')}`;
  for (const field of ['maxRestarts', 'withinMs', 'minDelayMs', 'maxDelayMs'] as const) {
    const value = policy[field];
    const isFine = Number.isInteger(value) && value >= 1 && value <= RANGES[field];
    if (!isFine) return `${field} must be an integer from 1 to ${RANGES[field]}`;
  }
  return policy.maxDelayMs < policy.minDelayMs ? 'maxDelayMs must not be below minDelayMs' : null;
}

/** `past`: the times of earlier restarts. `random01`: uniform in [0, 1). */
export function judgeEnd(
  policy: RestartPolicy,
  past: readonly number[],
  reason: EndReason,
  now: number,
  random01: number,
): RestartVerdict {
  const { when, maxRestarts, withinMs } = policy;
  if (!(reason === 'error' ? when !== 'never' : reason === 'normal' && when === 'always')) {
    return { does: 'end' };
  }
  const counted = past.filter((at) => now - at < withinMs);
  if (counted.length >= maxRestarts) return { does: 'give_up' };
  const delayMs = restartDelayMs(policy, counted.length, random01);
  return { does: 'restart', delayMs, restarts: [...counted, now] };
}

/** The backoff after this many recent restarts. */
export function restartDelayMs(
  { minDelayMs, maxDelayMs }: RestartPolicy,
  restarts: number,
  random01: number,
): number {
  const longestMs = Math.min(maxDelayMs, minDelayMs * 2 ** (restarts + 1));
  // Add jitter over the whole range, so that actors that failed together restart at different
  // times.
  return Math.floor(minDelayMs + random01 * (longestMs - minDelayMs));
}
