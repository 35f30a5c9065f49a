/**
 * XState reports the transitions that it has selected for a microstep. If those of parallel regions
 * would exit the same state, it takes only one, and does not report which. This file repeats that
 * choice, which is `removeConflictingTransitions` of the SCXML specification.
 */
import type { AnyMachineSnapshot, AnyStateNode, AnyTransitionDefinition } from 'xstate';
import { edgesIn, type Inspection } from './inspection.ts';

/** The targets that a machine's history states have recorded. */
export type History = AnyMachineSnapshot['historyValue'];

export function historyOf(snapshot: unknown): History | undefined {
  return (snapshot as Partial<AnyMachineSnapshot> | null | undefined)?.historyValue;
}

/**
 * The transitions that a microstep has taken, in the order of their actions. `history` is that
 * before the microstep.
 */
export function takenEdges(
  microstep: Inspection,
  history: History = {},
): readonly AnyTransitionDefinition[] {
  const selected = edgesIn(microstep);
  if (selected.length < 2) return selected;
  let taken: readonly AnyTransitionDefinition[] = [];
  for (const edge of selected) {
    const rivals = taken.filter((other) => conflict(edge, other, history));
    if (!rivals.every(({ source }) => isInside(edge.source, source))) continue;
    taken = [...taken.filter((other) => !rivals.includes(other)), edge];
  }
  return taken;
}

function conflict(a: AnyTransitionDefinition, b: AnyTransitionDefinition, history: History) {
  const [first, second] = [domainOf(a, history), domainOf(b, history)];
  if (!first || !second) return false;
  return first === second || isInside(first, second) || isInside(second, first);
}

/** The state whose descendants the transition exits. Undefined if it exits none. */
function domainOf(
  { source, target = [], reenter }: AnyTransitionDefinition,
  history: History,
): AnyStateNode | undefined {
  if (target.length === 0) return undefined;
  const targets = target.flatMap((state) => effectiveTargets(state, history));
  if (!reenter && targets.every((state) => state === source || isInside(state, source))) {
    return source.type === 'atomic' ? undefined : source;
  }
  for (let domain = source.parent; domain; domain = domain.parent) {
    const ancestor = domain;
    if (targets.every((state) => isInside(state, ancestor))) return ancestor;
  }
  return source.machine.root;
}

/**
 * Resolves a history state to the states that it has recorded. If it has recorded none and has no
 * `target`, it stands for the initial state of its parent.
 */
function effectiveTargets(state: AnyStateNode, history: History): readonly AnyStateNode[] {
  const { id, type, parent, config } = state;
  if (type !== 'history') return [state];
  const isDefault = parent?.type === 'compound' && config.target === undefined;
  return history[id] ?? (isDefault ? parent.initial.target : [state]);
}

function isInside({ parent }: AnyStateNode, ancestor: AnyStateNode): boolean {
  return parent !== undefined && (parent === ancestor || isInside(parent, ancestor));
}
