/**
 * The rules of failure detection, as pure functions. T is the heartbeat timeout, `silenceLimitMs`:
 * the silence after which a peer counts as down.
 */
import { FIXED } from '../limits.ts';

/**
 * The silence after which a heartbeat counts as missed: the interval plus a tolerance of one fifth.
 */
function missedBeatMs(intervalMs: number): number {
  return (intervalMs * 6) / 5;
}

/**
 * The silence after which a peer is suspected: one missed heartbeat, but at most two thirds of T,
 * which leaves time to ask other nodes about the peer.
 */
export function suspectAfterMs(intervalMs: number, limitMs: number): number {
  return Math.min(missedBeatMs(intervalMs), (limitMs * 2) / 3);
}

export interface HeartbeatTiming {
  readonly heartbeatIntervalMs: number;
  /** The silence after which a peer counts as down. */
  readonly silenceLimitMs: number;
}

/** A fast path: whether the silence is too short to matter, whatever the pauses and the health. */
export function isPlainlyFresh(
  silenceMs: number,
  reverseSilenceMs: number,
  { heartbeatIntervalMs, silenceLimitMs }: HeartbeatTiming,
): boolean {
  const isRecent = silenceMs < suspectAfterMs(heartbeatIntervalMs, silenceLimitMs);
  return isRecent && reverseSilenceMs < missedBeatMs(heartbeatIntervalMs);
}

/** The longest interval between two sweeps over the sessions' deadlines. */
export function sweepTickMs(intervalMs: number): number {
  return Math.min(250, Math.max(20, intervalMs / 10));
}

/**
 * The time until the next heartbeat. All nodes on one host send their heartbeats at the same
 * moments, so the host wakes up once for all of them. Different hosts send them at different
 * moments.
 */
export function nextBeatMs(machineMs: number, intervalMs: number): number {
  return intervalMs - (machineMs % intervalMs);
}

/** Whether a timer was so late that the process must have been paused or blocked. */
export function isPause(lagMs: number, intervalMs: number): boolean {
  return lagMs > Math.max(100, intervalMs / 4);
}

/** How long an existing session has to answer a ping, when another handshake claims its id. */
export function challengeTimeoutMs(limitMs: number): number {
  return Math.min(FIXED.maxChallengeMs, limitMs / 2);
}

/** The time for asking other nodes about a silent peer: the last third of T. */
export function inquiryMs(limitMs: number): number {
  return limitMs / 3;
}

/** The pauses of this process, during which it could not receive from its peers. */
export interface Pauses {
  readonly longestMs: number;
  readonly sumMs: number;
}

/**
 * The time that is deducted from a peer's silence because this process was paused. One long pause
 * counts in full. Short pauses count up to 2 T in total, or a process that is always late would
 * never report a failure.
 */
export function creditMs({ longestMs, sumMs }: Pauses, limitMs: number): number {
  return Math.max(longestMs, Math.min(2 * limitMs, sumMs));
}

/**
 * The silence after which a peer is down: T, plus the pauses of this process, plus T/4 per health
 * point. The extension is at most 2 T or one full pause, so a real death is reported by 3 T.
 */
export function overAfterMs(limitMs: number, pauses: Pauses, score: number): number {
  const doubtMs = (limitMs * score) / 4;
  const extensionMs = Math.min(2 * limitMs, pauses.sumMs + doubtMs);
  return limitMs + Math.max(pauses.longestMs, extensionMs);
}

export type Verdict = 'fresh' | 'suspect' | 'doubtful' | 'over';

export interface Evidence {
  /** The time since the last record of the peer. */
  readonly silenceMs: number;
  readonly pauses: Pauses;
  /** How long the peer had received nothing from this node, according to its last heartbeat. */
  readonly reverseSilenceMs: number;
}

export interface Tolerance {
  readonly intervalMs: number;
  /** The silence limit T, before any extension for pauses or health. */
  readonly limitMs: number;
  /** The health score, from 0 to 8. */
  readonly score: number;
}

/**
 * Judges a peer's silence. Each verdict starts exactly at its limit, so nodeDown comes at T, not
 * later. `doubtful` means that it is time to ask other nodes about the peer, and `over` that the
 * peer is down.
 *
 * A peer that receives nothing from this node ends the session when its own timeout expires. So if
 * its last heartbeat reported that it had received nothing for nearly T, and it then falls silent,
 * it has given up the link, and this node need not wait for T. A report of a single late heartbeat
 * is not enough for that conclusion.
 */
export function judge(evidence: Evidence, tolerance: Tolerance): Verdict {
  const { silenceMs, pauses, reverseSilenceMs } = evidence;
  const { intervalMs, limitMs, score } = tolerance;
  const overMs = overAfterMs(limitMs, pauses, score);
  const awakeMs = silenceMs - creditMs(pauses, limitMs);
  const missedMs = missedBeatMs(intervalMs);
  const hasPeerMissedBeat = reverseSilenceMs >= missedMs;
  const wasLastWord = hasPeerMissedBeat && reverseSilenceMs >= limitMs - missedMs;
  const isGivenUp = wasLastWord && awakeMs >= missedMs && reverseSilenceMs + silenceMs >= overMs;
  if (silenceMs >= overMs || isGivenUp) return 'over';
  if (hasPeerMissedBeat || silenceMs >= overMs - inquiryMs(limitMs)) return 'doubtful';
  return awakeMs >= suspectAfterMs(intervalMs, limitMs) ? 'suspect' : 'fresh';
}
