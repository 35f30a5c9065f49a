/** The rules of failure detection, as pure functions for the heartbeat loop. */
import { FIXED } from '../limits.ts';

/** A heartbeat counts as missed after a tolerance of one fifth. */
function missedBeatMs(intervalMs: number): number {
  return (intervalMs * 6) / 5;
}

/** A peer is suspect after one missed heartbeat, and early enough to ask other nodes before T. */
export function suspectAfterMs(intervalMs: number, limitMs: number): number {
  return Math.min(missedBeatMs(intervalMs), (limitMs * 2) / 3);
}

export interface Rhythm {
  readonly heartbeatIntervalMs: number;
  /** T. */
  readonly silenceLimitMs: number;
}

/** A cheap first test: whether the silence is too short to matter with any pauses or health. */
export function isPlainlyFresh(
  silenceMs: number,
  reverseSilenceMs: number,
  { heartbeatIntervalMs, silenceLimitMs }: Rhythm,
): boolean {
  const isRecent = silenceMs < suspectAfterMs(heartbeatIntervalMs, silenceLimitMs);
  return isRecent && reverseSilenceMs < missedBeatMs(heartbeatIntervalMs);
}

/** The longest time between two looks at the deadlines. */
export function sweepTickMs(intervalMs: number): number {
  return Math.min(250, Math.max(20, intervalMs / 10));
}

/**
 * The time to the next heartbeat. All nodes of one machine beat at the same moments, so the machine
 * wakes up once for all of them. Different machines beat at different moments.
 */
export function nextBeatMs(machineMs: number, intervalMs: number): number {
  return intervalMs - (machineMs % intervalMs);
}

/** Whether a timer was so late that the process must have stood still. */
export function isPause(lagMs: number, intervalMs: number): boolean {
  return lagMs > Math.max(100, intervalMs / 4);
}

/** The time in which an older session has to show a sign of life. */
export function challengeTimeoutMs(limitMs: number): number {
  return Math.min(FIXED.maxChallengeMs, limitMs / 2);
}

/** The time for asking other nodes about a silent peer: the last third of T. */
export function inquiryMs(limitMs: number): number {
  return limitMs / 3;
}

/** The times in which this process stood still and could not receive from its peers. */
export interface Pauses {
  readonly longestMs: number;
  readonly sumMs: number;
}

/**
 * The time which pauses of this process take off the silence of a peer. One long pause counts in
 * full. Short pauses count up to 2 T, or a process that is always late would never report a death.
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
  /** How long the peer had received nothing from this node, by the last heartbeat of the peer. */
  readonly reverseSilenceMs: number;
}

export interface Tolerance {
  readonly intervalMs: number;
  /** T. */
  readonly limitMs: number;
  /** The health score, from 0 to 8. */
  readonly score: number;
}

/**
 * Each verdict starts exactly at its limit: nodeDown is due at T, not later. `doubtful` means: ask
 * other nodes.
 *
 * A peer which no longer receives from this node ends the session before it falls silent. If the
 * peer then does fall silent, it has given up the link, and this node need not wait for T. This
 * holds only for a last heartbeat shortly before T: one late heartbeat of this node proves nothing.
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
