/** When and how often a caller retries, as immutable values. */

/**
 * How a backoff delay d is randomized. `none`: exactly d. `full`: 0 to d. `equal`: d/2 to d.
 * `decorrelated`: from the base delay to 3d, which may exceed the maximum.
 */
export type RetryJitter = 'none' | 'full' | 'equal' | 'decorrelated';

export interface RetryPolicy {
  /** The number of attempts, including the first. Default 3. */
  readonly maxAttempts: number;
  /** The delay after the first attempt, before jitter. Default 100. */
  readonly baseDelayMs: number;
  /** The cap on the delay. Default 5,000. */
  readonly maxDelayMs: number;
  /** The factor by which each delay is longer than the one before. Default 2. */
  readonly multiplier: number;
  /** How the delays are varied at random. Default 'none'. */
  readonly jitter: RetryJitter;
}

export interface RetryDelay {
  readonly delayMs: number;
  /** The delay before jitter. */
  readonly baseDelayMs: number;
  readonly attempt: number;
  readonly isFinal: boolean;
}

const DEFAULT: RetryPolicy = Object.freeze({
  maxAttempts: 3,
  baseDelayMs: 100,
  maxDelayMs: 5_000,
  multiplier: 2,
  jitter: 'none',
});
const WITH_JITTER = change(DEFAULT, { jitter: 'full' });
const NO_RETRY = change(DEFAULT, { maxAttempts: 1, baseDelayMs: 0, maxDelayMs: 0, multiplier: 1 });
const AGGRESSIVE = change(WITH_JITTER, { maxAttempts: 5, baseDelayMs: 50, maxDelayMs: 3_000 });
const CONSERVATIVE = change(WITH_JITTER, { maxAttempts: 2, baseDelayMs: 500, maxDelayMs: 10_000 });

/** The delay grows up to this exponent. A multiplier above 2 usually reaches the maximum sooner. */
const MAX_EXPONENT = 8;

/** Presets, builders and queries of retry policies. `random` gives the jitter, in [0, 1). */
export function createRetryPolicy(random: () => number) {
  function calculateDelay(policy: RetryPolicy, attempt: number): RetryDelay {
    const baseDelayMs = plainDelayMs(policy, attempt);
    const delayMs = jitteredMs(policy, baseDelayMs, random);
    return { delayMs, baseDelayMs, attempt, isFinal: isFinalAttempt(policy, attempt) };
  }
  return Object.freeze({
    /** 3 attempts. The delay doubles from 100 ms to at most 5 s. */
    default: () => DEFAULT,
    /** Like `default`, with a random delay up to that of `default`. */
    defaultWithJitter: () => WITH_JITTER,
    /** A single attempt. */
    noRetry: () => NO_RETRY,
    /** 5 attempts. The delay is random, up to 50 ms first, and later up to 3 s. */
    aggressive: () => AGGRESSIVE,
    /** 2 attempts. The delay is random, up to 500 ms. */
    conservative: () => CONSERVATIVE,
    withMaxAttempts: (policy: RetryPolicy, maxAttempts: number) =>
      change(policy, { maxAttempts: wholeAtLeast(1, maxAttempts) }),
    withBaseDelayMs: (policy: RetryPolicy, baseDelayMs: number) =>
      change(policy, { baseDelayMs: wholeAtLeast(0, baseDelayMs) }),
    withMaxDelayMs: (policy: RetryPolicy, maxDelayMs: number) =>
      change(policy, { maxDelayMs: wholeAtLeast(0, maxDelayMs) }),
    withMultiplier: (policy: RetryPolicy, multiplier: number) =>
      change(policy, { multiplier: Number.isNaN(multiplier) ? 1 : Math.max(1, multiplier) }),
    withJitter: (policy: RetryPolicy, jitter: RetryJitter) => change(policy, { jitter }),
    /** The delay before the attempt after `attempt`. Attempts count from 1. */
    delayMs: (policy: RetryPolicy, attempt: number) => calculateDelay(policy, attempt).delayMs,
    calculateDelay,
    shouldRetry,
    isFinalAttempt,
  });
}

function shouldRetry(policy: RetryPolicy, attempt: number): boolean {
  return attempt < policy.maxAttempts;
}

function isFinalAttempt(policy: RetryPolicy, attempt: number): boolean {
  return !shouldRetry(policy, attempt);
}

function plainDelayMs(policy: RetryPolicy, attempt: number): number {
  const exponent = Math.min(Math.max(1, attempt) - 1, MAX_EXPONENT);
  return Math.min(
    Math.trunc(policy.baseDelayMs * policy.multiplier ** exponent),
    policy.maxDelayMs,
  );
}

function jitteredMs(policy: RetryPolicy, delayMs: number, random: () => number): number {
  const half = Math.trunc(delayMs / 2);
  switch (policy.jitter) {
    case 'none':
      return delayMs;
    case 'full':
      return between(0, delayMs, random);
    case 'equal':
      return half === 0 ? delayMs : half + between(0, half, random);
    case 'decorrelated': {
      const { baseDelayMs } = policy;
      const highest = Math.min(3 * delayMs, delayMs + 10 * baseDelayMs);
      return highest <= baseDelayMs ? baseDelayMs : between(baseDelayMs, highest, random);
    }
  }
}

/** A random integer, with both bounds included. */
function between(lowest: number, highest: number, random: () => number): number {
  return Math.min(highest, lowest + Math.floor(random() * (highest - lowest + 1)));
}

/** Truncates to an integer of at least `bound`. NaN becomes `bound`. */
function wholeAtLeast(bound: number, value: number): number {
  return Number.isNaN(value) ? bound : Math.max(bound, Math.trunc(value));
}

function change(policy: RetryPolicy, part: Partial<RetryPolicy>): RetryPolicy {
  return Object.freeze({ ...policy, ...part });
}
