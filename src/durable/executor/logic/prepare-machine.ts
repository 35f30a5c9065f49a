import type { AnyActorLogic } from 'xstate';
import { UnstorableMachineError } from '../../../errors/durable.ts';
import { childrenOf, isMachine } from '../../../xstate/machines.ts';
import { checkDeferrals } from '../../machine/defer.ts';
import { askedBy } from '../../machine/other-entities.ts';
import { runBy } from '../../machine/run-entity.ts';
import { rulesOf } from '../../machine/step.ts';
import { ActionNames } from './action-names.ts';
import { wrapAsk } from './ask-logic.ts';
import { wrapInvoked } from './invoked-logic.ts';
import { checkMachine, checkRelease } from './machine-checks.ts';
import { type Kind, wrapComputing } from './machine-logic.ts';
import { wrapRun } from './run-logic.ts';
import { wrapStep } from './step-logic.ts';

export { isMachine };

/**
 * A kind's machine, prepared for entities. `logic` is wrapped so that its effects wait until the
 * record is stored, and `actions` finds its actions by their stored names.
 */
export interface PreparedMachine {
  /** The original logic, as the application passed it. */
  readonly source: AnyActorLogic;
  readonly logic: AnyActorLogic;
  readonly actions: ActionNames;
}

/**
 * Wraps a machine and all its child logic, so that their effects wait until the record is stored.
 *
 * @throws UnstorableMachineError if the machine is known in advance to be unstorable
 */
export function prepareMachine(machine: AnyActorLogic, name: string): PreparedMachine {
  checkRelease(machine, name);
  if (!isMachine(machine) && machine.start !== undefined) {
    throw new UnstorableMachineError(
      `'${name}' is a promise, a callback or an observable: invoke it from a machine`,
    );
  }
  const actions = new ActionNames(machine, name);
  const known = new WeakMap<AnyActorLogic, AnyActorLogic>();
  const kind: Kind = { actions, wrap: (logic, path) => known.get(logic) ?? wrap(logic, path) };

  const wrap = (logic: AnyActorLogic, path: string): AnyActorLogic => {
    checkRelease(logic, path);
    if (isMachine(logic)) checkDeferrals(logic, path, logic !== machine);
    if (isMachine(logic)) checkMachine(logic, path);
    const isCode = !isMachine(logic) && logic.start !== undefined;
    const wrapped = isCode ? wrapCode(logic, path) : wrapComputing(logic, path, kind);
    known.set(logic, wrapped);
    if (!isMachine(logic)) return wrapped;
    // Wrap the child logic too, except where `setup({ actors })` provides it through a getter. A
    // getter may return a new machine on every read, so this recursion might never end. Such logic
    // is wrapped later, when an actor is created from it.
    for (const { step, isGetter, read } of childrenOf(logic)) {
      if (!isGetter) kind.wrap(read(), path + step);
    }
    actions.add(logic, path);
    return wrapped;
  };
  return { source: machine, logic: wrap(machine, name), actions };
}

function wrapCode(logic: AnyActorLogic, name: string): AnyActorLogic {
  const [rules, asked, run] = [rulesOf(logic), askedBy(logic), runBy(logic)];
  if (rules) return wrapStep(rules);
  if (run) return wrapRun(run);
  return asked ? wrapAsk(asked) : wrapInvoked(logic, name);
}
