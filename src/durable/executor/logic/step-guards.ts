/** Finds the uses of `hasNoAttempt` whose id names no step, so that the guard never passes. */
import type { AnyActorLogic, AnyStateMachine } from 'xstate';
import { adviceFor } from '../../../errors/unknown-name.ts';
import { preview } from '../../../errors.ts';
import { fieldsOf } from '../../../fields.ts';
import { guardsIn, spawnedBy } from '../../../xstate/logic.ts';
import { childrenOf, coreOf, isMachine, logicIn, statesOf } from '../../../xstate/machines.ts';
import { guardedStepOf } from '../../machine/no-attempt.ts';
import { rulesOf } from '../../machine/step.ts';
import { actionsOf } from '../../unnamed-matching/inline-actions.ts';

/**
 * Describes each such guard of the logic and its child machines. These are warnings, because a
 * machine can spawn a step under an id that only its code knows.
 */
export function unknownStepIdsOf(
  logic: AnyActorLogic,
  name: string,
  seen = new Set<AnyActorLogic>(),
): readonly string[] {
  if (!isMachine(logic) || seen.has(logic)) return [];
  seen.add(logic);
  const machine = coreOf(logic);
  const known = stepIdsIn(machine);
  const advice = (id: string) => (known.length > 0 ? `; ${adviceFor(id, known)}` : '');
  const own = [...guardedIdsIn(machine)]
    .filter((id) => !known.includes(id))
    .map(
      (id) =>
        `'${name}' has the guard hasNoAttempt(${preview(id)}), which never passes unless a step is spawned with that id${advice(id)}`,
    );
  // Skip getters, which may return a new machine on every read, so that the recursion ends.
  const children = childrenOf(logic).filter(({ isGetter }) => !isGetter);
  return [
    ...own,
    ...children.flatMap(({ step, read }) => unknownStepIdsOf(read(), name + step, seen)),
  ];
}

function guardedIdsIn({ root, implementations }: AnyStateMachine): ReadonlySet<string> {
  const idsIn = (guard: unknown): readonly string[] =>
    guardsIn(guard)?.flatMap(idsIn) ?? [guardedStepOf(guard) ?? []].flat();
  const inline = statesOf(root)
    .flatMap(([, { transitions, always = [] }]) => [...transitions.values(), always].flat())
    .map(({ guard }) => guard);
  return new Set([...inline, ...Object.values(implementations.guards)].flatMap(idsIn));
}

function stepIdsIn({ root, implementations }: AnyStateMachine): readonly string[] {
  const { actors, actions } = implementations;
  const states = statesOf(root).map(([, state]) => state);
  const invoked = states.flatMap(({ config }) => [config.invoke ?? []].flat());
  const spawned = [...states.flatMap((state) => actionsOf(state).map(([each]) => each))]
    .concat(Object.values(actions))
    .flatMap((action) => spawnedBy(action) ?? []);
  return [...invoked, ...spawned].map(fieldsOf).flatMap(({ id, src }) => {
    const entry = typeof src === 'string' ? actors[src] : (src as AnyActorLogic);
    return typeof id === 'string' && entry && rulesOf(logicIn(entry)) ? id : [];
  });
}
