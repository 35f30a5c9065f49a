/**
 * The values of the column `due` that are not the time of a delay. All of them lie in the past, so
 * a release that does not know one resumes the entity at once.
 */

/** The record has unfinished work, which a new owner resumes immediately. */
export const AT_ONCE = 1;

/**
 * Negative `due` values encode a time, shifted down by a multiple of this number. The multiple says
 * what the time means. The number is large enough for times until the year 5000.
 */
export const DUE_BAND = 100_000_000_000_000;

/**
 * The `due` value of an entity whose work only waits for permits. The index on `due` orders such
 * entities by how long they have waited.
 */
export function queuedDue(queuedAt: number): number {
  return Math.floor(queuedAt) - 2 * DUE_BAND;
}

export function isQueuedDue(due: number | null | undefined): boolean {
  return (due ?? 0) < -DUE_BAND;
}

/**
 * The `due` value of running work that got its permit or reported progress at `advancedAt`. Like
 * `AT_ONCE`, it makes a new owner resume the work at once.
 */
export function advancedDue(advancedAt: number): number {
  return Math.floor(advancedAt) - DUE_BAND;
}

/**
 * Whether an entity with this `due` value does not count as stuck: it waits for a permit, or its
 * work has made progress at or after `since`.
 */
export function isExcused(due: number | null, since: number): boolean {
  return due !== null && due < 0 && (isQueuedDue(due) || due >= advancedDue(since));
}

/** The condition of `isExcused` in SQL. `since` is a SQL expression. */
export function isExcusedSql(since: string): string {
  return `coalesce(due < 0 and (due < -${DUE_BAND} or due + ${DUE_BAND} >= ${since}), false)`;
}
