/** Determines from a stored record what work its last owner may have been running. */
import type { EntityRecord, StoredActor } from '../record/entity-record.ts';
import { needsNoProcess } from './logic/invoked-state.ts';

/**
 * Whether all unfinished work before the wall-clock time `until` was steps that had not started.
 */
export function hasOnlyQueuedSteps(record: EntityRecord, until: number): boolean {
  const { effects, messages, delays, root } = record;
  const hasOtherWork =
    effects.length + messages.length > 0 || delays.some(({ due }) => due < until);
  return !hasOtherWork && !hasRunningCode(root);
}

function hasRunningCode({ children = {} }: StoredActor): boolean {
  return Object.values(children).some(({ snapshot: actor }) => {
    if (actor.status !== 'active') return false;
    if (actor.key === undefined) return hasRunningCode(actor);
    return actor.step?.status !== 'queued' && !needsNoProcess(actor);
  });
}
