/**
 * The decisions about overload, as pure functions. The only evidence of an overload is a miss: a
 * call that has waited for half of its timeout before it could start, and is then not answered in
 * time. So a slow method, a long poll or an outage of a database never causes a refusal by itself.
 */
import { SERVICES } from '../limits/services.ts';

export interface TimedCall {
  /** When this node read the call. Its timeout counts from then. */
  readonly readAt: number;
  readonly timeoutMs: number;
}

/** What is known about the load of one method of a replica, or of what a gauge watches. */
export interface Load {
  /**
   * The misses since the last prompt start: when the first was read, and the last one's timeout.
   */
  readonly misses: TimedCall | null;
  /** The longest timeout that was missed in this overload. */
  readonly missedMs: number;
  /** When the overload ends, unless there is a further refusal or miss. */
  readonly endsAt: number;
}

export const NO_LOAD: Load = { misses: null, missedMs: 0, endsAt: Number.NEGATIVE_INFINITY };

/** Whether half of the timeout has passed. The caller's own clock has started somewhat earlier. */
export function isLate({ readAt, timeoutMs }: TimedCall, now: number): boolean {
  return now - readAt >= SERVICES.lateShare * timeoutMs;
}

/** Whether the call would soon time out, so that it may overtake those of other nodes. */
export function isUrgent({ readAt, timeoutMs }: TimedCall, now: number): boolean {
  return now - readAt >= SERVICES.urgentShare * timeoutMs;
}

/** Whether so little of the timeout remains that a caller which leaves has probably timed out. */
export function isExpiring({ readAt, timeoutMs }: TimedCall, now: number): boolean {
  return now - readAt >= SERVICES.expiringShare * timeoutMs;
}

/** Whether the method is overloaded for this call. A more patient call may still succeed. */
export function isOverloaded(load: Load, { timeoutMs }: TimedCall, now: number): boolean {
  return now < load.endsAt && timeoutMs <= load.missedMs;
}

/** How long a call may wait while its method is overloaded. */
export function patienceMs({ timeoutMs }: TimedCall): number {
  return SERVICES.overloadWaitShare * timeoutMs;
}

export function mustRefuse(load: Load, call: TimedCall, now: number): boolean {
  return isOverloaded(load, call, now) && now - call.readAt >= patienceMs(call);
}

/** A prompt start shows that the backlog behind the earlier misses is gone. */
export function afterStart(load: Load, waitedMs: number): Load {
  const { misses } = load;
  const isPrompt = misses !== null && waitedMs < SERVICES.lateShare * misses.timeoutMs;
  return isPrompt ? { ...load, misses: null } : load;
}

/**
 * A method that has been without calls has spare capacity. Without this rule, batches that wait for
 * each other briefly would be refused for as long as they keep coming.
 */
export function afterIdleness(load: Load, idleMs: number): Load {
  return idleMs >= SERVICES.burstShare * load.missedMs ? { ...load, endsAt: NO_LOAD.endsAt } : load;
}

/**
 * Misses that arrived together are the end of a burst. Their callers may repeat them, and succeed.
 */
export function afterMiss(load: Load, { readAt, timeoutMs }: TimedCall, now: number): Load {
  const misses = { readAt: Math.min(load.misses?.readAt ?? readAt, readAt), timeoutMs };
  if (readAt - misses.readAt < SERVICES.burstShare * timeoutMs) return { ...load, misses };
  const missedMs = Math.max(timeoutMs, now < load.endsAt ? load.missedMs : 0);
  return afterRefusal({ ...load, misses, missedMs }, now);
}

export function afterRefusal(load: Load, now: number): Load {
  return { ...load, endsAt: now + SERVICES.calmMs };
}

/**
 * How long calls may run after a pause of `pauseMs`. Other work of the process may fill each pause,
 * and must not slow the calls down by much.
 */
export function sliceMs(pauseMs: number): number {
  const wantedMs = Math.min(SERVICES.slicePerPause * pauseMs, SERVICES.maxSliceMs);
  return Math.max(SERVICES.sliceMs, wantedMs);
}

/**
 * How long a slice may continue from the start of this call. The reply leaves only at the end of
 * the slice, and further calls age unseen until then, so the time must be short beside the timeout.
 */
export function sliceLeftMs({ timeoutMs }: Pick<TimedCall, 'timeoutMs'>): number {
  return Math.max(SERVICES.sliceMs, SERVICES.maxSliceShare * timeoutMs);
}
