/** Finds the parts of a chart that silently do nothing, now or for stored entities. */
import type { AnyActorLogic, AnyStateMachine } from 'xstate';
import { undefinedActionsOf } from '../../xstate/definition-mistakes.ts';
import { passes } from '../../xstate/guard-result.ts';
import { activeStatesOf } from '../../xstate/machines.ts';
import type { Incompatibility } from '../executor/migration/incompatibilities.ts';
import type { StoredActor } from '../record/entity-record.ts';
import { instancesIn, machinesOf } from './machine-tree.ts';
import type { Warning } from './report.ts';
import { isUnwatched } from './written-fields.ts';

/** These are only warnings, because the program may call `provide` before it serves the kind. */
export function undefinedActionWarnings(logic: AnyActorLogic, kind: string): readonly Warning[] {
  return undefinedActionsOf(logic, kind).map(({ name, text, remedy }) => {
    const refused = `${text}, so a node refuses to serve it`;
    return { reason: 'unknown_action', name, count: 0, keys: [], text: refused, remedy };
  });
}

export function unwatchedContextsOf(logic: AnyActorLogic, kind: string): readonly string[] {
  const paths = [...machinesOf(logic)].flatMap(([machine, path]) =>
    isUnwatched(machine) ? path : [],
  );
  return paths.map(
    (path) =>
      `a new field in the context of '${kind}${path}' would go unnoticed: let its function return an object literal`,
  );
}

/** The active states with an `always` whose guard passes now. A load does not take it. */
export function passingAlwaysIn(root: StoredActor, logic: AnyActorLogic): Incompatibility[] {
  const text = 'will take an `always` at the next transition, since its guard passes now';
  return [...instancesIn(root, logic)].flatMap(([machine, actor]) =>
    leavingStatesOf(machine, actor).map((state) => {
      const reason = 'passing_always';
      return { reason, name: state, state, ofOne: `it ${text}`, ofMany: text };
    }),
  );
}

function leavingStatesOf(machine: AnyStateMachine, { status, value, context }: StoredActor) {
  if (status !== 'active' || value === undefined) return [];
  try {
    const snapshot = machine.resolveState({ value: value as never, context });
    const event = { type: 'chartmesh.check' };
    return activeStatesOf(snapshot)
      .filter(({ always }) => {
        const taken = always?.find(({ guard }) => !guard || passes(guard, snapshot, event));
        return taken?.guard && taken.target;
      })
      .map(({ path }) => path.join('.'));
  } catch {
    // The guard needs a real event, or something else that only a running entity has.
    return [];
  }
}
