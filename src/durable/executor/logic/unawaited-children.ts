/**
 * Identifies the `runEntity` invocations whose results the machine ignores, because no transition
 * handles them.
 */
import { type AnyActorRef, isMachineSnapshot } from 'xstate';
import { parentOf } from '../../../xstate/actors.ts';
import { coreOf, ignoresEverywhere, statesOf } from '../../../xstate/machines.ts';

/** The invocations that were spawned and stopped in the same transition. */
export const stoppedAtOnce = new WeakSet<AnyActorRef>();

/** Whether the actor was spawned by a machine without a transition for its output or its error. */
export function isUnawaited(actor: AnyActorRef): boolean {
  const parent = parentOf(actor)?.getSnapshot();
  if (!isMachineSnapshot(parent)) return false;
  const { machine } = parent;
  const isIgnored = (end: string) => ignoresEverywhere(machine, `xstate.${end}.actor.${actor.id}`);
  if (!isIgnored('done') || !isIgnored('error')) return false;
  return !statesOf(coreOf(machine).root).some(([, { invoke }]) =>
    invoke.some(({ id }) => id === actor.id),
  );
}
