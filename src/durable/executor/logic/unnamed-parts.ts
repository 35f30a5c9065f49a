/**
 * Finds a machine's inline actions, and its invocations that need an `id` but have none. After a
 * deploy, stored references to these can be matched to the new machine only by guessing (see
 * `unnamed-matching/`). The option `requireNames` rejects them, and `check` lists them in its
 * notes.
 */
import type { AnyActorLogic, AnyStateMachine } from 'xstate';
import { answerOf } from '../../../actors/refs/reply.ts';
import {
  childrenOf,
  coreOf,
  invokedBy,
  isMachine,
  namesInvoke,
  statesOf,
} from '../../../xstate/machines.ts';
import { inlineActionsOf } from '../../unnamed-matching/inline-actions.ts';

/** Describes each unnamed part of the logic and its child machines, with the remedy. */
export function unnamedPartsOf(
  logic: AnyActorLogic,
  name: string,
  seen = new Set<AnyActorLogic>(),
): readonly string[] {
  if (!isMachine(logic) || seen.has(logic)) return [];
  seen.add(logic);
  // Skip getters, which may return a new machine on every read, so that the recursion ends.
  const children = childrenOf(logic).filter(({ isGetter }) => !isGetter);
  return [
    ...inlineActionsIn(logic, name),
    ...invokesWithoutIdIn(logic, name),
    ...children.flatMap(({ step, read }) => unnamedPartsOf(read(), name + step, seen)),
  ];
}

function inlineActionsIn(machine: AnyStateMachine, name: string): readonly string[] {
  return statesOf(coreOf(machine).root).flatMap(([path, state]) =>
    inlineActionsOf(state)
      // An inline `reply` needs no name. It is computed during its transition, so it is never
      // stored as a pending action.
      .filter(({ exec }) => answerOf(exec) === undefined)
      .map(
        ({ trigger }) =>
          `state '${name}${path}' has an inline action (${trigger.replace(/ if undefined$/, '')}): name it in setup({ actions })`,
      ),
  );
}

function invokesWithoutIdIn(machine: AnyStateMachine, name: string): readonly string[] {
  const invokes = statesOf(coreOf(machine).root).flatMap(([path, state]) =>
    invokedBy(state).map((src, index) => ({ path, src, hasId: namesInvoke(state, index) })),
  );
  const isShared = (src: unknown) => invokes.filter((each) => each.src === src).length > 1;
  const texts = invokes
    .filter(({ src, hasId }) => typeof src === 'string' && !hasId && isShared(src))
    .map(
      ({ path, src }) =>
        `state '${name}${path}' invokes '${src}', which has several invokes: give each an \`id\``,
    );
  return [...new Set(texts)];
}
