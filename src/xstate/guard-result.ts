/** Evaluates one guard without a transition, for which XState has no documented way. */
import { type AnyMachineSnapshot, type EventObject, not } from 'xstate';

/** Whether the guard returns true for the snapshot. @throws what the guard throws */
export function passes(guard: unknown, snapshot: AnyMachineSnapshot, event: EventObject): boolean {
  const negated = not(guard as never);
  return !Reflect.get(negated, 'check')(snapshot, { context: snapshot.context, event }, negated);
}
