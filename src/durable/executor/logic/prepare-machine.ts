import type { AnyActorLogic, AnyStateMachine } from 'xstate';
import { UnstorableMachineError } from '../../../errors/durable.ts';
import { keepListeners } from '../../../xstate/actors.ts';
import { ActionNames } from './action-names.ts';
import { hostOf, nameActor } from './hosts.ts';
import { wrapInvoked } from './invoked-logic.ts';
import { wrapMachine } from './machine-logic.ts';

/** Logic whose effects wait until the record is stored, and its actions by name. */
export interface PreparedMachine {
  /** As the user has given it. */
  readonly source: AnyActorLogic;
  readonly logic: AnyActorLogic;
  readonly actions: ActionNames;
}

/** @throws UnstorableMachineError for what is known to be impossible to store */
export function prepareMachine(machine: AnyActorLogic, name: string): PreparedMachine {
  const actions = new ActionNames();
  const wrap = (logic: AnyActorLogic, place: string): AnyActorLogic => {
    if (isMachine(logic)) return wrapMachine(logic, place, actions, wrap);
    return logic.start === undefined ? wrapTransition(logic) : wrapInvoked(logic, place);
  };
  if (!isMachine(machine) && machine.start !== undefined) {
    throw new UnstorableMachineError(
      `'${name}' is a promise, a callback or an observable: invoke it from a machine`,
    );
  }
  return { source: machine, logic: wrap(machine, name), actions };
}

export function isMachine(logic: object): logic is AnyStateMachine {
  return 'root' in logic && 'implementations' in logic;
}

/** `fromTransition`: a plain function, but for the events that it emits. */
function wrapTransition(logic: AnyActorLogic): AnyActorLogic {
  return {
    ...logic,
    getInitialSnapshot: (scope, input) => {
      nameActor(scope);
      return logic.getInitialSnapshot(scope, input);
    },
    transition: (state, event, scope) => {
      const host = hostOf(scope);
      const { self } = scope;
      host.touch();
      keepListeners(scope);
      const emit = (emitted: unknown) => {
        const run = () => scope.emit(emitted);
        host.hold({ self, step: null, kind: 'other', run, store: () => null });
      };
      return logic.transition(state, event, { ...scope, emit });
    },
  };
}
