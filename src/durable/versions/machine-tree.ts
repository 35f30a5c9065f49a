/** Lists the machines of a kind, and their instances in a stored record. */
import type { AnyActorLogic, AnyStateMachine } from 'xstate';
import { childrenOf, coreOf, isMachine, logicAt } from '../../xstate/machines.ts';
import type { StoredActor } from '../record/entity-record.ts';

/** Maps the machine and its child machines to their paths, such as `''` and `/worker`. */
export function machinesOf(
  logic: AnyActorLogic,
  path = '',
  found = new Map<AnyStateMachine, string>(),
): ReadonlyMap<AnyStateMachine, string> {
  if (!isMachine(logic) || found.has(coreOf(logic))) return found;
  // The inline children of one state have the same path.
  const twins = [...found.values()].filter((each) => each.split('@')[0] === path).length;
  found.set(coreOf(logic), twins > 0 ? `${path}@${twins}` : path);
  // Skip getters, which may return a new machine on every read, so that the recursion ends.
  for (const { step, isGetter, read } of childrenOf(logic))
    if (!isGetter) machinesOf(read(), path + step, found);
  return found;
}

/** The stored actor and its descendants that are machines. They must be migrated already. */
export function* instancesIn(
  actor: StoredActor,
  logic: AnyActorLogic | null,
): Iterable<readonly [AnyStateMachine, StoredActor]> {
  if (!logic || !isMachine(logic)) return;
  yield [coreOf(logic), actor];
  for (const { src, snapshot } of Object.values(actor.children ?? {}))
    yield* instancesIn(snapshot, logicAt(logic, src));
}
