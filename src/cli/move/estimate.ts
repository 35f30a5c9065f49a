/** Estimates how long the kind stays down, for the plan that the operator confirms. */
import type { Clock } from '../../ports.ts';
import { PAGE_ROWS } from '../copy/source.ts';
import { conditionOf, type Database } from './database.ts';
import { inboxOf, partsIn, type Subject } from './parts.ts';

/**
 * How many rows `bench/move` moves per second of CPU time, rounded down. The rows of that benchmark
 * are small.
 */
const ROWS_PER_SECOND = 6_000;
/** How many statements each database runs to copy and delete one page of rows. */
const STATEMENTS_PER_PAGE = 14;
/**
 * How many trivial queries are timed. The fastest is taken as the round-trip time to the database.
 */
const PROBES = 5;

export interface Estimate {
  readonly rows: number;
  readonly downtimeMs: number;
}

export async function estimate(
  { source, target }: { readonly source: Database; readonly target: Database },
  subject: Subject,
  clock: Clock,
): Promise<Estimate> {
  let rows = 0;
  for (const part of [...(await partsIn(source, subject)), inboxOf(subject)]) {
    const text = `select count(*) as count from ${part.table} where ${conditionOf(part)}`;
    const [row] = await source.read(() => source.query(text, ...Object.values(part.fixed)));
    rows += Number(row?.count);
  }
  const latencyMs = (await roundTripMs(source, clock)) + (await roundTripMs(target, clock));
  const waitingMs = Math.ceil(rows / PAGE_ROWS) * STATEMENTS_PER_PAGE * latencyMs;
  return { rows, downtimeMs: (1_000 * rows) / ROWS_PER_SECOND + waitingMs };
}

/** A rounded duration, since the estimate is no more exact than that. */
export function roughly(ms: number): string {
  const minutes = Math.round(ms / 60_000);
  if (minutes < 1) return 'less than a minute';
  if (minutes === 1) return 'about a minute';
  return minutes < 120 ? `about ${minutes} minutes` : `about ${Math.round(minutes / 60)} hours`;
}

function roundTripMs(database: Database, clock: Clock): Promise<number> {
  return database.read(async () => {
    let shortestMs = Number.POSITIVE_INFINITY;
    for (let probe = 0; probe < PROBES; probe += 1) {
      const sentAt = clock.now();
      await database.query('select 1 as one');
      shortestMs = Math.min(shortestMs, clock.now() - sentAt);
    }
    return shortestMs;
  });
}
