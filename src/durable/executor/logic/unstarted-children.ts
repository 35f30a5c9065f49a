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
 * `states` are the active states of the parent, which tell an invoked child from a spawned one.
 *
 * - `starts`: a `runEntity` with `cancel: null`, whose child entity outlives the invocation.
 * - `dropped`: other work, which would be cancelled before it could begin.
 * - `skipped`: a `runEntity` in a state that a guarded `always` has left at once.
 * - null: nothing is lost. That includes a step behind such a guard, the usual way to skip it.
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
 * Whether the machine can ever rest in the state. If not, its `invoke` was not meant as optional.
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

/** The invocation has failed at its start, and its machine no longer receives the error. */
export function failedChild(machine: string, child: AnyActorRef): NotDurableError {
  return new NotDurableError(
    `'${machine}' cannot create the child entity of '${child.src}' (${explainedText(child.getSnapshot().error)})`,
    'Correct the input of the invocation.',
  );
}
