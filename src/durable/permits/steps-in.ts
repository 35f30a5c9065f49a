/** Finds the steps of a machine and of its child machines. */
import type { AnyActorLogic } from 'xstate';
import { isMachine } from '../../xstate/machines.ts';
import { childrenOf } from '../executor/logic/action-names.ts';
import type { StepRules } from '../machine/attempts.ts';
import { rulesOf } from '../machine/step.ts';

export function* stepsIn(root: AnyActorLogic): Iterable<StepRules> {
  const all = new Set([root]);
  for (const logic of all) {
    const rules = rulesOf(logic);
    if (rules) yield rules;
    // Skip getters, which may return a new machine on every read, so that this loop ends.
    for (const { isGetter, read } of isMachine(logic) ? childrenOf(logic) : []) {
      if (!isGetter) all.add(read());
    }
  }
}
