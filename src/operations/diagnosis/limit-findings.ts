/** Decides what is a problem in the limits of steps, and words it. */
import { PERMITS } from '../../limits/steps.ts';
import { elapsedText } from '../../support/durations.ts';
import { quoted } from '../../support/shell.ts';
import type { Audience, Wording } from './wording.ts';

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

interface PausedLimit {
  readonly name: string;
  readonly kinds: readonly string[];
  readonly queued: number;
  readonly paused: Pause | null;
}

const LONG_PAUSE_ADVICE =
  "If an error's retryAfterMs has caused it, check that the step passes a duration in milliseconds, and not a date.";

export function limitWording(
  found: LimitFinding<PausedLimit>,
  now: number,
  { tool }: Audience,
): Wording {
  if (found.type === 'unknown_limits') {
    const title = 'the limits cannot be read, so paused limits are unknown';
    return { title, evidence: [], remedy: 'Check the load of the nodes and of their store.' };
  }
  const { name, kinds, queued, paused } = found.limit;
  const title = `the limit ${name} is paused ${paused ? pauseText(paused, now) : ''}; waiting steps: ${queued}`;
  const end =
    tool === 'console'
      ? `It applies to ${kinds.join(', ')}. To end the pause, resume the limit.`
      : `To end the pause, run: chartmesh resume ${quoted(name)}`;
  if (found.type === 'paused') return { title, evidence: [], remedy: end };
  // A command must end its line, so that it can be copied.
  return { title, evidence: [end], remedy: LONG_PAUSE_ADVICE };
}

/** Completes the words "is paused", as in `for 5 min, by ada`. */
export function pauseText({ until, by }: Pause, now: number): string {
  const end = until ? `for ${elapsedText(Number(until) - now)}` : 'until resumed';
  return by === null ? end : `${end}, by ${by}`;
}
