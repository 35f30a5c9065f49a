/** The counts of jobs by status, also of the kinds that no node serves. */
import { scheduledKindOf } from '../../inventory/schedules.ts';
import type { QueueCounts } from '../../inventory/stored.ts';
import { unservedOf } from '../../operations/inventory/totals.ts';
import type { QueueView, UnservedKind } from '../protocol/views.ts';
import type { Scene } from './world.ts';

export function queueViewOf({ halted, creations, ...activities }: QueueCounts): QueueView {
  return {
    ...activities,
    halted: { count: halted, isCapped: false },
    inbox: { count: creations.waiting, isCapped: creations.isCapped },
  };
}

/** The unserved kinds that are known to have work. A scheduler is reported only as a problem. */
export function unservedKinds({ counts, unserved }: Scene): readonly UnservedKind[] {
  return unservedOf(counts.machines, unserved).flatMap(({ kind, queue }) =>
    queue && scheduledKindOf(kind) === null
      ? { machine: `entity:${kind}`, queue: queueViewOf(queue) }
      : [],
  );
}
