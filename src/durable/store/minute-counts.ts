/** Counts the entities in one state by the minute in which they entered it. */
import type { MinuteCount, MinuteSearch } from './search.ts';
import type { Dialect } from './search-sql.ts';

export const MINUTE_MS = 60_000;

/**
 * Builds the query for a `MinuteSearch`. It reads only the index on states, and no rows of the
 * table.
 */
export function minutesSql({ kind, state, from, limit }: MinuteSearch, to: Dialect): string {
  return `select since / ${MINUTE_MS} as minute, count(*) as count from (
    select since from chartmesh_entity
    where cluster = ${to.cluster} and kind = ${to.text(kind)} and state = ${to.text(state)}
      and since >= ${to.number(from)}
    order by since desc limit ${to.number(limit)}
  ) latest group by 1 order by 1 desc`;
}

/** The in-memory equivalent of `minutesSql`. `times` are the values of the column `since`. */
export function minutesOf(times: readonly number[], search: MinuteSearch): readonly MinuteCount[] {
  const latest = times.filter((since) => since >= search.from).sort((a, b) => b - a);
  const counts = new Map<number, number>();
  for (const since of latest.slice(0, search.limit)) {
    const minute = Math.floor(since / MINUTE_MS);
    counts.set(minute, (counts.get(minute) ?? 0) + 1);
  }
  return [...counts].map(([minute, count]) => ({ minute, count }));
}
