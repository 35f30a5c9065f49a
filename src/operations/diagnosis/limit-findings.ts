/**
 * Decides what is a problem in the limits of steps. `doctor` words these findings in
 * `cli/doctor.ts`, and the console in `console/problems/pauses.ts`.
 */
import { fieldsOf } from '../../fields.ts';

/** The limits, or the error that kept them from being read. */
export interface LimitListing<TLimit> {
  readonly limits?: readonly TLimit[] | undefined;
  readonly limitsError?: unknown;
}

export type LimitFinding<TLimit> =
  /** The steps of a paused limit wait without an error, so nothing else would report them. */
  | { readonly type: 'paused'; readonly limit: TLimit }
  | { readonly type: 'unknown_limits'; readonly error: unknown };

/** Generic, since the console passes limits without the kinds that its user may not see. */
export function limitFindingsIn<TLimit extends { readonly paused: object | null }>({
  limits = [],
  limitsError: error,
}: LimitListing<TLimit>): readonly LimitFinding<TLimit>[] {
  // The nodes of release 0.2.0 refuse the query with this reason. They have no pauses.
  if (error !== undefined && fieldsOf(error).reason !== 'not_served') {
    return [{ type: 'unknown_limits', error }];
  }
  return limits.flatMap((limit) => (limit.paused ? { type: 'paused', limit } : []));
}
