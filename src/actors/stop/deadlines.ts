/** The deadlines of a graceful stop, in milliseconds from its beginning. */
import { FIXED } from '../../limits.ts';
import { DEFAULT_TIMEOUT_MS } from '../association/deadlines.ts';

export interface StopFacts {
  /** `leaveTimeoutMs`. */
  readonly limitMs: number;
  /** The longest `handOverMs` that a served kind has set, or 0. */
  readonly handOverMs: number;
  /** Until when the node has accepted asks. It matters only with `handOverMs`. */
  acceptedUntil: number;
  /** When the hooks began, which is after the limit if the process was blocked then. */
  hooksFrom: number;
  /** Whether the application's `terminate` or `close` functions were among them. */
  hasHooks: boolean;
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

/** Half of the time for closing is for the hooks, and half for the goodbye. */
export function halfClosingMs(limitMs: number): number {
  return Math.min(limitMs, FIXED.closingMs) / 2;
}

export function stopDeadlines(facts: StopFacts): StopDeadlines {
  const { limitMs, handOverMs, acceptedUntil, hooksFrom, hasHooks } = facts;
  const newWork = Math.max(limitMs - askMs(limitMs), handOverMs);
  const limit = Math.max(limitMs, Math.min(acceptedUntil, newWork) + askMs(limitMs));
  const halfMs = halfClosingMs(limitMs);
  // Hooks that begin late, behind work that hangs, may also use half of the goodbye's time.
  const hooks = Math.max(limit + halfMs, hooksFrom + (hasHooks ? 1.5 : 1) * halfMs);
  return { newWork, limit, hooks, end: Math.max(limit, hooksFrom) + 2 * halfMs };
}
