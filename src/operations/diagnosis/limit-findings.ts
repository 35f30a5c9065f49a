/**
 * Decides what is a problem in the limits of steps. `doctor` words these findings in
 * `cli/inspect/doctor.ts`, and the console in `console/problems/pauses.ts`.
 */
import { PERMITS } from '../../limits/steps.ts';

/** The limits, or the error that kept them from being read. */
export interface LimitListing<TLimit> {
  readonly limits?: readonly TLimit[] | undefined;
  readonly limitsError?: unknown;
}

export type LimitFinding<TLimit> =
  /** The steps of a paused limit wait without an error, so nothing else would report them. */
  | { readonly type: 'paused'; readonly limit: TLimit }
  /**
   * A long pause that has no author. It comes from a `retryAfterMs`, unless a program has called
   * `pause` without `by`.
   */
  | { readonly type: 'long_pause'; readonly limit: TLimit }
  | { readonly type: 'unknown_limits'; readonly error: unknown };

interface Pause {
  readonly until: Date | number | null;
  readonly by: string | null;
}

/** Generic, since the console passes limits without the kinds that its user may not see. */
export function limitFindingsIn<TLimit extends { readonly paused: Pause | null }>({
  limits = [],
  limitsError: error,
  now,
}: LimitListing<TLimit> & { readonly now: number }): readonly LimitFinding<TLimit>[] {
  if (error !== undefined) return [{ type: 'unknown_limits', error }];
  return limits.flatMap((limit) => {
    if (limit.paused === null) return [];
    const { until, by } = limit.paused;
    const isLong = by === null && until !== null && Number(until) - now > PERMITS.longRetryAfterMs;
    return { type: isLong ? 'long_pause' : 'paused', limit };
  });
}

/** The cause and the remedy of a `long_pause`, shared by `doctor` and the console. */
export const LONG_PAUSE_ADVICE =
  "If an error's retryAfterMs has caused it, check that the step passes a duration in milliseconds, and not a date";
