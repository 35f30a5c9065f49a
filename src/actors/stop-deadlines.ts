/** The deadlines of a graceful stop. All times are readings of the monotonic clock. */
import { FIXED } from '../limits.ts';
import { DEFAULT_TIMEOUT_MS } from './association/deadlines.ts';

/** The share of the limit for which an open ask may delay a `terminate` or a `close`. */
const ASKS_SHARE = 0.75;
/** The share of the limit in which attempts start for work that may await their jobs. */
const AWAITED_ATTEMPTS_SHARE = 0.6;

export interface StopFacts {
  /** `leaveTimeoutMs`. */
  readonly limitMs: number;
  /** The longest `handOverMs` that a served kind has set, or 0. */
  readonly handOverMs: number;
  /** When the stop began, or when its backlog of calls had run. */
  from: number;
  /** Whether a `terminate` or a `close` has to run after the asks. */
  hasHooks: boolean;
  /** When the node began to refuse asks. */
  refusedAt?: number;
  /** When the stop ended its wait for the hand-over of entities. */
  handedOverAt?: number;
  /** When another node last confirmed the arrival of a state. */
  confirmedAt?: number;
}

export interface StopDeadlines {
  /** No attempt of a step starts after this time, even if no other node serves its kind. */
  readonly attempts: number;
  /** It replaces `attempts` while an HTTP request or a promise of `waitUntil` may await a job. */
  readonly awaitedAttempts: number;
  /** Asks are refused from this time on, so that each accepted one has its default timeout. */
  readonly refusal: number;
  /** The asks that were open at the start delay `terminate` and `close` until then. */
  readonly openAsks: number;
  /** Likewise, the asks that were accepted during the stop. */
  readonly acceptedAsks: number;
  /** The end of `leaveTimeoutMs`. */
  readonly limit: number;
  /** The hand-over of entities delays `terminate` and `close` until then. */
  readonly handOver: number;
  /** The stop waits for running work until then. Only `handOverMs` puts this after `limit`. */
  readonly work: number;
  /** The stop waits for `terminate`, `close` and the last writes of entities until then. */
  readonly hooks: number;
  /** The stop waits for moving states until then. */
  readonly states: number;
  /** The node has said goodbye and closed its links by then, unless states have delayed it. */
  readonly end: number;
}

/** Half of the time for closing is for the hooks, and half for the goodbye. */
export function halfClosingMs(limitMs: number): number {
  return Math.min(limitMs, FIXED.closingMs) / 2;
}

export function stopDeadlines(facts: StopFacts): StopDeadlines {
  const { limitMs, handOverMs, from, hasHooks } = facts;
  const { refusedAt = Infinity, handedOverAt = from, confirmedAt = -Infinity } = facts;
  const askMs = Math.min(DEFAULT_TIMEOUT_MS, limitMs * ASKS_SHARE);
  const limit = from + limitMs;
  const attempts = limit - askMs;
  const awaitedAttempts = Math.max(attempts, from + limitMs * AWAITED_ATTEMPTS_SHARE);
  const refusal = Math.max(attempts, from + handOverMs);
  const openAsks = hasHooks ? from + limitMs * ASKS_SHARE : limit;
  const acceptedAsks = Math.max(openAsks, Math.min(refusedAt, refusal) + askMs);
  const handOver = Math.max(limit, attempts + handOverMs);
  const work = Math.max(limit, acceptedAsks);
  const hooks = Math.max(work, handedOverAt) + halfClosingMs(limitMs);
  const states = Math.max(hooks, confirmedAt + askMs);
  const end = hooks + halfClosingMs(limitMs);
  return {
    attempts,
    refusal,
    openAsks,
    acceptedAsks,
    limit,
    handOver,
    work,
    hooks,
    states,
    end,
    awaitedAttempts,
  };
}
