/**
 * Describes a machine as plain data, for drawings and lists. It reads only XState's public state
 * nodes.
 */
import { createHash } from 'node:crypto';
import type { AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from 'xstate';
import { INIT_EVENT } from '../xstate/logic.ts';
import { delayOf, eventLabel, guardText, logicName } from './labels.ts';
import { withInner } from './stuck-rule.ts';

export interface ChartState {
  /** XState's id of the state, such as `order.paying.authorizing`. */
  readonly id: string;
  readonly name: string;
  /** The id of the parent state, or null for the root. */
  readonly parent: string | null;
  readonly type: AnyStateNode['type'];
  readonly initial: string | null;
  /** The names of the logic that runs in the state. */
  readonly invokes: readonly string[];
}

export interface ChartEdge {
  readonly from: string;
  /** The ids of the targets: none if the edge only runs actions, several for parallel regions. */
  readonly to: readonly string[];
  /** XState's event descriptor. It is empty for `always`. */
  readonly event: string;
  /** The event as it is displayed: `pay`, `after 3 s`, `at once`, `charge done`. */
  readonly label: string;
  /** The delay of an `after`, in milliseconds or by name. Null for other edges. */
  readonly delay: number | string | null;
  readonly guard: string | null;
}

export interface Chart {
  /** The id of the machine, and of its root state. */
  readonly id: string;
  /** A hash of the states and edges, so equal charts have the same one. */
  readonly hash: string;
  /** The root comes first, and each parent before its children. */
  readonly states: readonly ChartState[];
  readonly edges: readonly ChartEdge[];
  /** Labels of the events that XState makes itself, by their types. */
  readonly names: Readonly<Record<string, string>>;
}

const charts = new WeakMap<AnyStateMachine, Chart>();
const edgeIndexes = new WeakMap<AnyTransitionDefinition, number>();

/** Returns the chart of a machine, which is computed once. */
export function chartOf(machine: AnyStateMachine): Chart {
  const known = charts.get(machine);
  if (known) return known;
  const nodes = withInner(machine.root);
  const transitions = nodes.flatMap(transitionsOf);
  const states = nodes.map(stateOf);
  const edges = transitions.map(edgeOf);
  for (const [index, transition] of transitions.entries()) edgeIndexes.set(transition, index);
  const own = edges.filter(({ event }) => event.startsWith('xstate.'));
  const chart = {
    id: machine.id,
    states,
    edges,
    hash: hashOf([states, edges]),
    names: {
      [INIT_EVENT]: 'started',
      ...Object.fromEntries(own.map(({ event, label }) => [event, label])),
    },
  };
  charts.set(machine, chart);
  return chart;
}

/** The index of a transition in `Chart.edges`, once `chartOf` has been called for its machine. */
export function edgeIndexOf(transition: AnyTransitionDefinition): number | undefined {
  return edgeIndexes.get(transition);
}

function transitionsOf(node: AnyStateNode): readonly AnyTransitionDefinition[] {
  return [...[...node.transitions.values()].flat(), ...(node.always ?? [])];
}

function stateOf(node: AnyStateNode): ChartState {
  return {
    id: node.id,
    name: node.key,
    parent: node.parent?.id ?? null,
    type: node.type,
    initial: node.type === 'compound' ? initialOf(node) : null,
    invokes: node.invoke.map(({ src, id }) => logicName(src, id)),
  };
}

/** XState resolves the initial state lazily, and throws then if its name is wrong. */
function initialOf(node: AnyStateNode): string | null {
  try {
    return node.initial.target[0]?.id ?? null;
  } catch {
    return null;
  }
}

function edgeOf(transition: AnyTransitionDefinition): ChartEdge {
  const { source, target, eventType, guard } = transition;
  return {
    from: source.id,
    to: (target ?? []).map(({ id }) => id),
    event: eventType,
    label: eventLabel(source, eventType),
    delay: delayOf(source, eventType),
    guard: guard === undefined ? null : guardText(guard),
  };
}

const HASH_LENGTH = 12;

function hashOf(value: unknown): string {
  const text = JSON.stringify(value);
  return createHash('sha256').update(text).digest('base64url').slice(0, HASH_LENGTH);
}
