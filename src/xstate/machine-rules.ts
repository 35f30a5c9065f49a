/**
 * The rules that hold wherever chartmesh runs an application's machine: in entities, rooms, keyed
 * actors, singletons and spawned actors. Mistakes fail, each actor owns its data, and an event is
 * not used up by an `always` that a deploy has added.
 */
import type { AnyActorLogic, AnyActorRef, AnyStateMachine } from 'xstate';
import { logicOf, replaceLogic } from './actors.ts';
import { checkDefinition } from './definition-mistakes.ts';
import { transitionOf } from './eventless.ts';
import { ownInitialSnapshot } from './initial-context.ts';
import { replaceInspector } from './inspection.ts';
import { coreOf, isMachine } from './machines.ts';
import { hasRegions, sortRegions } from './region-order.ts';
import { StrictParts } from './strict-parts.ts';
import type { System } from './systems.ts';

const strictParts = new WeakMap<AnyStateMachine, StrictParts>();
const wrappers = new WeakMap<AnyActorLogic, AnyActorLogic>();
const restorables = new WeakMap<AnyActorLogic, AnyActorLogic>();

/**
 * Applies the rules to a machine or a reducer, but not to its children. `name` is for errors.
 *
 * @throws InvalidArgumentError for a mistake in the machine's definition
 */
function withRules<TLogic extends AnyActorLogic>(logic: TLogic, name?: string): TLogic {
  if (!wrappers.has(logic)) wrappers.set(logic, extended(logic, rulesOf(logic, name)));
  return wrappers.get(logic) as TLogic;
}

function rulesOf(logic: AnyActorLogic, name?: string): Partial<AnyActorLogic> {
  const initial: AnyActorLogic['getInitialSnapshot'] = (scope, input) =>
    ownInitialSnapshot(logic, scope, input);
  if (!isMachine(logic)) return { getInitialSnapshot: initial };
  const core = coreOf(logic);
  checkDefinition(logic, name ?? core.id);
  // The state nodes of a deeply frozen machine cannot be given stand-ins.
  if (Object.isFrozen(core.implementations)) return { getInitialSnapshot: initial };
  const parts = strictParts.get(core) ?? new StrictParts(core);
  strictParts.set(core, parts);
  const transition = transitionOf(logic);
  return {
    getInitialSnapshot: (scope, input) => parts.during(() => initial(scope, input)),
    transition: (before, event, scope) => parts.during(() => transition(before, event, scope)),
  };
}

/** Like `withRules`, for a machine that can be stored or moved. It also orders the regions. */
export function withRestoreRules<TLogic extends AnyActorLogic>(
  logic: TLogic,
  name?: string,
): TLogic {
  return restorables.getOrInsertComputed(logic, () => {
    const ruled = withRules(logic, name);
    if (!isMachine(logic) || !hasRegions(logic)) return ruled;
    return extended(ruled, {
      transition: (before, event, scope) => {
        sortRegions(before);
        return ruled.transition(before, event, scope);
      },
    });
  }) as TLogic;
}

/**
 * Applies the rules to the machine of a root actor, and to each machine below it. Other logic is
 * returned as it is.
 *
 * @throws InvalidArgumentError for a mistake in the machine's definition
 */
export const rootWithRules = forRoots(withRules);
export const rootWithRestoreRules = forRoots(withRestoreRules);

function forRoots(apply: (machine: AnyStateMachine) => AnyStateMachine) {
  const roots = new WeakMap<AnyActorLogic, AnyActorLogic>();
  const giveRules = (child: AnyActorRef, logic: AnyActorLogic) => {
    if (isMachine(logic)) replaceLogic(child, apply(logic));
  };
  return <TLogic extends AnyActorLogic>(logic: TLogic): TLogic => {
    if (!isMachine(logic)) return logic;
    if (!roots.has(logic)) roots.set(logic, wrappingChildren(apply(logic), giveRules));
    return roots.get(logic) as TLogic;
  };
}

/** Returns the logic for a root actor. `adopt` gets each descendant before its logic first runs. */
export function wrappingChildren(
  machine: AnyStateMachine,
  adopt: (child: AnyActorRef, logic: AnyActorLogic) => void,
): AnyStateMachine {
  const watch = (system: System) => {
    const forward = replaceInspector(system, (inspection) => {
      forward?.(inspection);
      const logic = inspection.type === '@xstate.actor' && logicOf(inspection.actorRef);
      if (logic) adopt(inspection.actorRef as AnyActorRef, logic);
    });
  };
  return extended(machine, {
    getInitialSnapshot: (scope, input) => {
      watch(scope.system);
      return machine.getInitialSnapshot(scope, input);
    },
    restoreSnapshot: (snapshot, scope) => {
      watch(scope.system);
      return machine.restoreSnapshot(snapshot, scope);
    },
  });
}

/** Defines the methods instead of assigning them, because the logic may be frozen. */
export function extended<T extends AnyActorLogic>(logic: T, methods: Partial<AnyActorLogic>): T {
  return Object.create(logic, Object.getOwnPropertyDescriptors(methods));
}
