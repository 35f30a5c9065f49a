/**
 * Decides what becomes of a child that one transition both creates and stops, as on the way to a
 * final state. XState never starts such a child, so its work would be lost without a trace.
 */
import type { AnyActorRef } from 'xstate';
import { NotDurableError } from '../../../errors/machines.ts';
import { explainedText } from '../../../errors/short-text.ts';
import type { StateNode } from '../../../xstate/machines.ts';
import { awaitsResult } from './invoked-logic.ts';
import { runOf } from './run-logic.ts';

/**
 * Classifies a child that is stopped before it has started. `states` are the parent's active
 * states, which show whether the child was invoked or spawned. The results are:
 *
 * - `starts`: the child must still start. It is a `runEntity` with `cancel: null`, whose child
 *   entity outlives the invocation.
 * - `dropped`: any other work, which is lost because it is cancelled before it begins.
 * - `skipped`: a `runEntity` whose state was left immediately, by an `always` transition with a
 *   guard.
 * - null: nothing is lost. That includes a step in such a state, since a guarded `always` is the
 *   usual way to skip a step.
 */
export function fateOf(
  child: AnyActorRef,
  states: readonly StateNode[],
): 'starts' | 'dropped' | 'skipped' | null {
  if (!hasWork(child)) return null;
  const run = runOf(child);
  const invoker = states.find(({ invoke }) => invoke.some(({ id }) => id === child.id));
  if (invoker && mayLast(invoker)) return run ? 'skipped' : null;
  return run?.cancel === null ? 'starts' : 'dropped';
}

function hasWork(actor: AnyActorRef): boolean {
  const { status, children = {} } = actor.getSnapshot();
  if (status === 'active' && awaitsResult(actor)) return true;
  return Object.values<AnyActorRef | undefined>(children).some((child) => child && hasWork(child));
}

/**
 * Whether the machine can ever stay in the state: it is not final, and has no unconditional
 * `always` transition out of it. If the machine cannot stay, the state's `invoke` never runs, which
 * cannot be intended.
 */
function mayLast({ type, always = [] }: StateNode): boolean {
  return type !== 'final' && !always.some(({ guard, target }) => !guard && target);
}

export function droppedChild(machine: string, child: AnyActorRef): NotDurableError {
  const wait = 'Let the machine wait for its result before it leaves the state or finishes';
  return new NotDurableError(
    `'${machine}' starts '${child.src}' and stops it in the same transition, so it never runs`,
    `${wait}. For work that outlives the machine, use startEntity, runEntity with cancel: null, or sendTo(entity(kind, key), event).`,
  );
}

export function skippedChild(machine: string, child: AnyActorRef) {
  return {
    what: `'${machine}' leaves the state that invokes '${child.src}' in the transition that enters it, so that child entity is not created`,
    remedy: 'If that is intended, move the guard of `always` to the transitions into the state.',
  };
}

/**
 * Builds the warning for a `runEntity` that has failed as it started. The machine has already
 * stopped that invocation, and so does not receive the error.
 */
export function failedChild(machine: string, child: AnyActorRef): NotDurableError {
  return new NotDurableError(
    `'${machine}' cannot create the child entity of '${child.src}' (${explainedText(child.getSnapshot().error)})`,
    'Correct the input of the invocation.',
  );
}
