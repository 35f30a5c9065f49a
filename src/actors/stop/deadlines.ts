/** The deadlines of a graceful stop, in milliseconds from its beginning. */
import { FIXED } from '../../limits.ts';
import { DEFAULT_TIMEOUT_MS } from '../association/deadlines.ts';

/** From this share of the limit on, work that never runs out no longer keeps the hooks waiting. */
export const ENDLESS_SHARE = 0.75;

export interface StopFacts {
  /** `leaveTimeoutMs`. */
  readonly limitMs: number;
  /** The time to which a source has extended the limit, or at which the hooks have begun. */
  readonly lateMs: number;
  /** Whether a `terminate` or a `close` of the application runs. */
  readonly hasHooks: boolean;
}

export interface StopDeadlines {
  /** The node accepts no new work after this time, so that each ask has its default timeout. */
  readonly newWork: number;
  /** The stop waits for running work and for moves until then. */
  readonly limit: number;
  /** It waits for `terminate`, `close` and the last writes of entities until then. */
  readonly hooks: number;
  /** The node has said goodbye and closed its links by then. */
  readonly end: number;
}

/** The time that a limit keeps for the last ask. A short limit keeps a quarter for new work. */
export function askMs(limitMs: number): number {
  return Math.min(DEFAULT_TIMEOUT_MS, limitMs * 0.75);
}

/** The time after the limit that the last writes get. The goodbye gets as much again. */
export function halfClosingMs(limitMs: number): number {
  return Math.min(limitMs, FIXED.closingMs) / 2;
}

export function stopDeadlines({ limitMs, lateMs, hasHooks }: StopFacts): StopDeadlines {
  const limit = Math.max(limitMs, lateMs);
  const halfMs = halfClosingMs(limitMs);
  // The hooks of the application may also use half of the goodbye's time.
  const hooks = limit + (hasHooks ? 1.5 : 1) * halfMs;
  return { newWork: limitMs - askMs(limitMs), limit, hooks, end: limit + 2 * halfMs };
}
