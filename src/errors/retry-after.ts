/** The field `retryAfterMs` of the error of a step. This module also runs in browsers. */
import { preview } from '../errors.ts';
import { fieldsOf } from '../fields.ts';
import { durationMsOf } from '../support/temporal.ts';

/** Undefined unless the value is a number, or a duration without years or months. */
export function askedWaitMs(retryAfterMs: unknown): number | undefined {
  if (typeof retryAfterMs !== 'number') return durationMsOf(retryAfterMs);
  return Number.isNaN(retryAfterMs) ? undefined : retryAfterMs;
}

/** Says that the error's `retryAfterMs` has no effect. Null if it is valid or missing. */
export function ignoredRetryAfter(error: unknown): string | null {
  const { retryAfterMs } = fieldsOf(error);
  if (retryAfterMs == null || askedWaitMs(retryAfterMs) !== undefined) return null;
  // The string may be a header of somebody else's response, so it is not quoted.
  const given = typeof retryAfterMs === 'string' ? 'a string' : preview(retryAfterMs);
  return `Its retryAfterMs is ignored: it must be a number or a Temporal.Duration, but is ${given}.`;
}
