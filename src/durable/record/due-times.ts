/**
 * The values of the column `due` that are not the time of a delay. All of them lie in the past, so
 * a release that does not know one resumes the entity at once.
 */

/** The record has unfinished work, which a new owner resumes immediately. */
export const AT_ONCE = 1;

/** The width of each band of negative values. It holds the times until the year 5000. */
export const DUE_BAND = 100_000_000_000_000;

/** All work of the entity waits for permits. The index of `due` orders such entities by age. */
export function queuedDue(queuedAt: number): number {
  return Math.floor(queuedAt) - 2 * DUE_BAND;
}

export function isQueuedDue(due: number | null | undefined): boolean {
  return (due ?? 0) < -DUE_BAND;
}

/** Like `AT_ONCE`, for work that left its queue or reported progress at that time. */
export function advancedDue(advancedAt: number): number {
  return Math.floor(advancedAt) - DUE_BAND;
}

/** Whether the entity is queued, or its work has advanced since then. It is then not stuck. */
export function isExcused(due: number | null, since: number): boolean {
  return due !== null && due < 0 && (isQueuedDue(due) || due >= advancedDue(since));
}

/** `isExcused` in SQL. `since` is an expression. */
export function isExcusedSql(since: string): string {
  return `coalesce(due < 0 and (due < -${DUE_BAND} or due + ${DUE_BAND} >= ${since}), false)`;
}
