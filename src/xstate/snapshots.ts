/** Parts of snapshots that the types of XState hide. */
import { type AnyMachineSnapshot, isMachineSnapshot, type Snapshot } from 'xstate';
import { fieldsOf } from '../fields.ts';

/** Fields that lead to the whole machine, or to the running subscription of an observable. */
export function liveFieldsOf(snapshot: object): readonly string[] {
  return isMachineSnapshot(snapshot) ? ['machine', '_nodes'] : ['_subscription'];
}

/** The type of XState for a snapshot that was stored as plain data. */
export function persisted(stored: object): Snapshot<unknown> {
  return stored as Snapshot<unknown>;
}

/**
 * What XState persists of a machine without children and history; null for others. The copies that
 * XState makes take as long as the event itself.
 */
export function persistedAlone(snapshot: AnyMachineSnapshot): Snapshot<unknown> | null {
  const { status, output, error, value, context, children, historyValue } = snapshot;
  if (hasFields(children) || hasFields(historyValue)) return null;
  const state = { status, value, context, children: {}, historyValue: {} };
  const isRunning = output === undefined && error === undefined;
  return persisted(isRunning ? state : Object.assign(state, { output, error }));
}

/** Gives each persisted child `isInvoked`: XState stores invoked and spawned children alike. */
export function markInvoked(stored: object, { _nodes }: AnyMachineSnapshot): void {
  const children = fieldsOf(fieldsOf(stored).children);
  for (const id in children) {
    const isInvoked = _nodes.some(({ invoke }) => invoke.some((each) => each.id === id));
    Object.assign(fieldsOf(children[id]), { isInvoked });
  }
}

function hasFields(object: object): boolean {
  for (const _field in object) return true;
  return false;
}
