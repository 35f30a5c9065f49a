/** The states into which `reopen` puts a machine, and those that it can reach from there. */
import type { AnyStateMachine, AnyTransitionDefinition, StateValue } from 'xstate';
import { nearest } from '../../../errors/unknown-name.ts';
import { preview } from '../../../errors.ts';
import { type StateNode, statesOf } from '../../../xstate/machines.ts';
import { chartOf, isBelow, pathString, unfinishedIn } from '../migration/reconcile-states.ts';

export interface Target {
  readonly value: StateValue;
  /** All states that are active in `value`, with the root. */
  readonly nodes: readonly StateNode[];
}

/** @throws Error if the machine has no state with this path */
export function stateAt(machine: AnyStateMachine, path: string): StateNode {
  const known = new Map(statesOf(machine.root).map(([, node]) => [pathString(node), node]));
  const node = known.get(path);
  if (node) return node;
  const paths = [...known.keys()];
  const meant = paths.find((each) => each.endsWith(`.${path}`)) ?? nearest(path, paths);
  const advice = meant
    ? ` (did you mean ${preview(meant)}?)`
    : `; it has ${paths.filter(Boolean).join(', ')}`;
  throw new Error(`the machine has no state ${preview(path)}${advice}`);
}

/** @throws Error if the machine cannot be put into these states */
export function targetOf(machine: AnyStateMachine, paths: readonly string[]): Target {
  const named = paths.map((path) => stateAt(machine, path));
  const isNamed = (node: StateNode) => named.some((each) => each === node || isBelow(each, node));
  const refuse = (node: StateNode | undefined, fault: string) => {
    if (node) throw new Error(`${preview(pathString(node))} ${fault}`);
  };
  const hasNamedSibling = (node: StateNode) =>
    node.parent?.type === 'compound' &&
    Object.values<StateNode>(node.parent.states).some((each) => each !== node && isNamed(each));
  const all = statesOf(machine.root).map(([, node]) => node);
  refuse(
    named.find(({ type }) => type === 'history'),
    'is a history state',
  );
  refuse(all.filter(isNamed).find(hasNamedSibling), 'cannot be active beside the other targets');
  const target = chartOf(machine).resolve(named.map(({ path }) => ({ path, before: path })));
  const region = target.nodes.find((node) => node.parent?.type === 'parallel' && !isNamed(node));
  refuse(region, 'is a parallel region, and needs a target too');
  refuse(unfinishedIn(target.nodes), 'is a final state');
  return target;
}

export function transitionsOf({ transitions, always = [] }: StateNode): AnyTransitionDefinition[] {
  return [...transitions.values(), always].flat();
}

/** The states that a chain of transitions may enter, or enter again. Guards are ignored. */
export function enterableFrom(active: readonly StateNode[]): ReadonlySet<StateNode> {
  const [sources, found] = [new Set(active), new Set<StateNode>()];
  const enter = (node: StateNode) => {
    sources.add(node);
    found.add(node);
  };
  for (const source of sources) {
    for (const target of transitionsOf(source).flatMap((each) => each.target ?? [])) {
      const first: StateNode = (target.type === 'history' && target.parent) || target;
      let top = first;
      for (let inner = first; inner.parent; inner = inner.parent) {
        const staysInRegion = inner !== first && isBelow(source, inner);
        if (inner.parent.type === 'parallel' && !staysInRegion) top = inner.parent;
        enter(inner.parent);
      }
      for (const [, node] of statesOf(top)) enter(node);
    }
  }
  return found;
}
