/**
 * Pure functions that phase in a shortened retention, so that a mistaken value cannot delete old
 * data immediately. The new value applies to existing data only after a grace period, which equals
 * the age of that data at the time of the change, up to `MAX_GRACE_MS`. All times are milliseconds
 * since 1970, by the store's clock.
 */
import { DURABLE } from '../../limits/durable.ts';

/** The longest grace period. A day is long enough to notice a warning and to roll back. */
const MAX_GRACE_MS = 86_400_000;

/** The retention of a kind's entities or of its history. A duration of null means forever. */
export interface Schedule {
  readonly keepMs: number | null;
  /**
   * Set while a shortened `keepMs` is being phased in, and does not yet apply to all older data.
   */
  readonly shortening?: Shortening | undefined;
}

export interface Shortening {
  /**
   * The former, longer retention, which still applies to the data whose grace period has not ended.
   */
  readonly formerMs: number | null;
  readonly since: number;
  /** When the grace period of the oldest data ends, so that `keepMs` applies to everything. */
  readonly until: number;
  /**
   * Set if the former retention is unknown, and the stored deadlines show that it was this value.
   * That is the normal case after an upgrade from a release that remembers no retention.
   */
  readonly agreedMs?: number | undefined;
}

export function longer(one: number | null, other: number | null): number | null {
  return one === null || other === null ? null : Math.max(one, other);
}

/**
 * The retention that currently applies to all data: the former value while a shortening is being
 * phased in, and otherwise `keepMs`.
 */
export function fullyInForce({ keepMs, shortening }: Schedule): number | null {
  return shortening ? shortening.formerMs : keepMs;
}

/** Whether a shortening is pending that the nodes must report. */
export function isAlarming({ keepMs, shortening }: Schedule): boolean {
  return shortening !== undefined && (keepMs ?? Infinity) < (shortening.agreedMs ?? Infinity);
}

export interface Change {
  /** The longest retention among the running nodes. */
  readonly wantedMs: number | null;
  readonly now: number;
  /** The time of the oldest data; null if there is none. Called only for a new shortening. */
  oldestAt(): Promise<number | null>;
}

/**
 * Computes the next schedule from the stored one and the nodes' current value. If that value
 * changes while a shortening is being phased in, the grace period starts again.
 */
export async function nextSchedule(stored: Schedule, change: Change): Promise<Schedule> {
  const { wantedMs: keepMs, now } = change;
  if (keepMs === stored.keepMs) {
    return stored.shortening && now < stored.shortening.until ? stored : { keepMs };
  }
  const formerMs = fullyInForce(stored);
  if (longer(keepMs, formerMs) === keepMs) return { keepMs };
  const ageMs = now - ((await change.oldestAt()) ?? now);
  if (ageMs <= 0) return { keepMs };
  const until = now + Math.ceil(Math.min(ageMs, MAX_GRACE_MS));
  const agreedMs = stored.shortening?.agreedMs;
  return { keepMs, shortening: { formerMs, since: now, until, agreedMs } };
}

/**
 * When an entity that finished at `finishedAt` may be deleted; null for never. `due` is the
 * deadline that its record has.
 */
export function expiryOf(
  schedule: Schedule,
  finishedAt: number,
  due: number | null,
): number | null {
  const { keepMs, shortening } = schedule;
  if (keepMs === null) return null;
  const plain = finishedAt + keepMs;
  if (shortening === undefined) return plain;
  // The record itself shows that this retention was in force when the entity finished.
  if (!isAlarming(schedule) && due !== null && due > finishedAt && due <= plain) return plain;
  const { formerMs, since } = shortening;
  const reachedAt = since + Math.min(since - finishedAt, MAX_GRACE_MS);
  return Math.max(plain, Math.min(reachedAt, finishedAt + (formerMs ?? Infinity)));
}

/**
 * The earliest finishing time of the entities to which `keepMs` applies at `now`. Entities that
 * finished earlier are still in their grace period.
 */
export function reachedBack({ shortening }: Schedule, now: number): number {
  if (shortening === undefined || now >= shortening.until) return -Infinity;
  return shortening.since - (now - shortening.since);
}

/** The time before which dead letters have expired, in a kind that keeps entities for `keepMs`. */
export function deadLetterCutoff(keepMs: number, now: number): number {
  return Math.floor(now - Math.max(keepMs, DURABLE.minKeepDeadMs));
}
