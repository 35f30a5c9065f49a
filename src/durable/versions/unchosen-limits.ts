/** Finds the open steps of a record for which the current function `limit` chooses no limit. */
import type { AnyActorLogic } from 'xstate';
import { coreOf, isMachine, logicIn } from '../../xstate/machines.ts';
import { type Incompatibility, noLimit } from '../executor/migration/incompatibilities.ts';
import { rulesFor } from '../machine/chosen-limit.ts';
import { rulesOf } from '../machine/step.ts';
import type { StoredActor } from '../record/entity-record.ts';

export function unchosenLimits(
  { children = {} }: StoredActor,
  machine: AnyActorLogic,
): readonly Incompatibility[] {
  return Object.values(children).flatMap(({ src, snapshot }) => {
    const entry = isMachine(machine) && coreOf(machine).implementations.actors[src];
    if (!entry || snapshot.status !== 'active') return [];
    const rules = rulesOf(logicIn(entry));
    if (rules === undefined) return unchosenLimits(snapshot, logicIn(entry));
    try {
      rulesFor(rules, snapshot.input);
      return [];
    } catch (error) {
      return [noLimit(src, error)];
    }
  });
}
