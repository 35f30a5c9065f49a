/**
 * Copies the pauses of limits from the source to the target, because each database keeps its own
 * state for a limit.
 */
import { isRowOfChosenLimits } from '../../durable/permits/chosen-limits.ts';
import { StoredLedger } from '../../durable/permits/stored-ledger.ts';
import type { LimitSession } from '../../durable/store/limit-session.ts';
import { preview } from '../../errors.ts';
import type { Clock, Random } from '../../ports.ts';
import { pauseIn } from '../copy/pauses.ts';
import type { Database } from './database.ts';
import { MoveError } from './move-error.ts';

/**
 * The maximum number of retries of the compare-and-swap, which conflicts when nodes of the target
 * write the same row.
 */
const MAX_SWAPS = 100;

/** The store does not say which kind uses a limit, so this lists all limits of the cluster. */
export async function limitsIn(source: Database, cluster: string, clock: Clock) {
  if (source.columnsOf('chartmesh_limit').length === 0) return [];
  const all = 'select name, body from chartmesh_limit where cluster = $1 order by name';
  const rows = await source.read(() => source.query(all, cluster));
  return rows
    .filter(({ name }) => !isRowOfChosenLimits(String(name)))
    .map((row) => ({ name: String(row.name), pause: pauseIn(row, clock.wallNow()) }));
}

/**
 * Pauses the limits in the target, unless they already have a longer pause there. Resolves to the
 * names of the paused limits.
 */
export async function carryPauses(
  limits: Awaited<ReturnType<typeof limitsIn>>,
  host: { readonly store: LimitSession; readonly clock: Clock; readonly random: Random },
): Promise<readonly string[]> {
  for (const { name, pause } of limits) {
    const stored = new StoredLedger(name, host);
    for (let swaps = 0; pause !== null; swaps += 1) {
      const { pausedUntil = 0, pausedBy: _, ...ledger } = (await stored.get(true)).ledger;
      if (pausedUntil >= pause.pausedUntil || (await stored.swap({ ...ledger, ...pause }))) break;
      if (swaps < MAX_SWAPS) continue;
      const problem = `the limit ${preview(name)} is too busy in the target to be paused`;
      throw new MoveError(problem, 'Run the command again.');
    }
  }
  return limits.flatMap(({ name, pause }) => (pause ? [name] : []));
}
