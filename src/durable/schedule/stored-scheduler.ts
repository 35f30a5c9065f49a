import { SCHEDULER_KEY, type ScheduleStatus, schedulerNameOf } from '../../inventory/schedules.ts';
import { readOf } from '../entity/kind/read-of.ts';
import { AT_ONCE } from '../record/due-times.ts';
import type { StoreSession } from '../store/entity-store.ts';
import { wholeMinute } from './scheduler-machine.ts';

/**
 * The name of the index that marks a scheduler's row. It distinguishes that row from an entity of
 * an application's kind that happens to have the scheduler's name.
 */
export const SCHEDULER_INDEX = 'scheduleOf';

/** Reads the row of a kind's scheduler. Null if it has none. */
export async function readScheduler(
  store: Pick<StoreSession, 'read'>,
  kind: string,
): Promise<ScheduleStatus | null> {
  const { body, columns } = await store.read(readOf(schedulerNameOf(kind), SCHEDULER_KEY));
  if (!body || columns?.fields?.[SCHEDULER_INDEX] !== JSON.stringify(kind)) return null;
  const { due } = columns;
  return {
    pausedSince: columns.state === 'paused' ? columns.since : null,
    nextAt: due !== null && due > AT_ONCE ? wholeMinute(due) : null,
  };
}
