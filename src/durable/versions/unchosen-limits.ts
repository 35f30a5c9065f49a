/**
 * Finds the unfinished steps in a record whose option `limit`, in the current machine, is a
 * function that throws or returns no limit for the stored input.
 */
import type { AnyActorLogic } from 'xstate';
import { logicName } from '../../inventory/labels.ts';
import { isMachine, logicAt } from '../../xstate/machines.ts';
import { type Incompatibility, noLimit } from '../executor/migration/incompatibilities.ts';
import { rulesFor } from '../machine/chosen-limit.ts';
import { rulesOf } from '../machine/step.ts';
import type { StoredActor } from '../record/entity-record.ts';

export function unchosenLimits(
  { children = {} }: StoredActor,
  machine: AnyActorLogic,
): readonly Incompatibility[] {
  return Object.entries(children).flatMap(([id, { src, snapshot }]) => {
    const logic = snapshot.status === 'active' && isMachine(machine) && logicAt(machine, src);
    if (!logic) return [];
    const rules = rulesOf(logic);
    if (rules === undefined) return unchosenLimits(snapshot, logic);
    try {
      rulesFor(rules, snapshot.input);
      return [];
    } catch (error) {
      return [noLimit(logicName(src, id), error)];
    }
  });
}
