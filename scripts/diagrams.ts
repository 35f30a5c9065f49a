// Writes docs/internals/state-charts.md from the charts in the source: `npm run docs:charts`.
// A test compares the page with the source.
import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from 'xstate';
import { leaseMachine } from '../src/durable/ownership/lease-chart.ts';
import { shardMachine } from '../src/durable/ownership/shard-chart.ts';
import { clusterMachine } from '../src/machines/cluster.ts';
import { peerMachine } from '../src/machines/peer.ts';
import { seedMachine } from '../src/machines/seed.ts';
import { singletonMachine } from '../src/machines/singleton.ts';

export const PAGE_PATH = fileURLToPath(
  new URL('../docs/internals/state-charts.md', import.meta.url),
);

const INTRO = `# State charts

<!-- Written by \`npm run docs:charts\` from the source. Change the charts, not this page. -->

The charts decide which nodes are connected, which runs a singleton, and which owns an entity.
An arrow shows an event, or \`after\` and the name of a
delay, with the guard in brackets. The table below a drawing lists actions without a change of state.
`;

interface Chart {
  readonly machine: AnyStateMachine;
  readonly about: string;
  /** Default: the file in `src/machines` that is named after the machine. */
  readonly source?: string;
}

const CHARTS: readonly Chart[] = [
  {
    machine: clusterMachine,
    about:
      'The lifecycle of this node. A `Cluster` object keeps the same actor across stop and start.',
  },
  {
    machine: peerMachine,
    about: 'A remote node, as this node sees it.',
  },
  {
    machine: seedMachine,
    about: 'A configured seed: dialled until this node has a session with a node at that address.',
  },
  {
    machine: singletonMachine,
    about:
      "This node's candidacy for one singleton. The substate of `waiting` says why it does not run the actor.",
  },
  {
    machine: leaseMachine,
    about:
      "This node's lease in one store. A node whose lease has ended loses its shards, and joins again.",
    source: 'src/durable/ownership/lease-chart.ts',
  },
  {
    machine: shardMachine,
    about:
      'One shard of one kind on this node. Shards have no actors, so the inspector does not show them.',
    source: 'src/durable/ownership/shard-chart.ts',
  },
];

interface Edge {
  readonly from: string;
  readonly to: string;
  readonly label: string;
}

export function chartsPage(): string {
  return [INTRO, ...CHARTS.map(section)].join('\n');
}

function section({ machine, about, source = `src/machines/${machine.id}.ts` }: Chart): string {
  const inPlace = descendants(machine.root).flatMap(inPlaceRows);
  return [
    `## ${machine.id}`,
    '',
    `${about} [Source](../../${source})`,
    '',
    '```mermaid',
    ...drawing(machine),
    '```',
    '',
    ...(inPlace.length === 0 ? [] : ['| in | on | does |', '| --- | --- | --- |', ...inPlace, '']),
  ].join('\n');
}

export function drawing(machine: AnyStateMachine): string[] {
  return [
    'stateDiagram-v2',
    ...block(machine.root, '  '),
    ...edgesOf(machine).map(({ from, to, label }) => `  ${from} --> ${to} : ${label}`),
  ];
}

/**
 * The nested states below a node. Arrows follow after all states. A state without inner states is
 * its name alone: Mermaid 11 takes the line after `state name` for a part of the name.
 */
function block(node: AnyStateNode, indent: string): string[] {
  const initial = node.initial.target.map((target) => `${indent}[*] --> ${nameOf(target)}`);
  const states = childrenOf(node).flatMap((child) => {
    const isPlain = nameOf(child) === child.key;
    const label = isPlain ? child.key : `state "${child.key}" as ${nameOf(child)}`;
    if (isLeaf(child)) return [`${indent}${label}`];
    const head = isPlain ? `state ${label}` : label;
    return [`${indent}${head} {`, ...block(child, `${indent}  `), `${indent}}`];
  });
  return [...initial, ...states];
}

function edgesOf(machine: AnyStateMachine): Edge[] {
  const edges = descendants(machine.root).flatMap((node) =>
    transitionsOf(node).flatMap((transition) =>
      (transition.target ?? []).flatMap((target) => edgesTo(node, target, labelOf(transition))),
    ),
  );
  return joined(edges);
}

/**
 * Mermaid cannot draw an arrow from a state to one of its inner states. So an arrow with the same
 * meaning starts at each inner state.
 */
function edgesTo(node: AnyStateNode, target: AnyStateNode, label: string): Edge[] {
  const sources = isInside(target, node) ? descendants(node).filter(isLeaf) : [node];
  return sources.map((source) => ({ from: nameOf(source), to: nameOf(target), label }));
}

/** Joins all arrows between two states into one. */
function joined(edges: readonly Edge[]): Edge[] {
  const labels = new Map<string, string[]>();
  for (const { from, to, label } of edges) {
    const key = `${from} ${to}`;
    labels.set(key, [...(labels.get(key) ?? []), label]);
  }
  return [...labels].map(([key, all]) => {
    const [from = '', to = ''] = key.split(' ');
    return { from, to, label: [...new Set(all)].join(' / ') };
  });
}

function inPlaceRows(node: AnyStateNode): string[] {
  return transitionsOf(node)
    .filter(({ target }) => target === undefined)
    .map((transition) => {
      const actions = transition.actions.map(referenceName).join(', ');
      return `| ${node.path.join('.')} | ${labelOf(transition)} | ${actions} |`;
    });
}

/** Events first, in the order of the source, then immediate transitions, then timers. */
function transitionsOf(node: AnyStateNode): AnyTransitionDefinition[] {
  const byEvent = [...node.transitions.values()].flat();
  const timed = byEvent.filter(isTimed);
  return [...byEvent.filter((one) => !isTimed(one)), ...(node.always ?? []), ...timed];
}

const isTimed = ({ eventType }: AnyTransitionDefinition) => eventType.startsWith('xstate.after.');

function labelOf({ eventType, guard }: AnyTransitionDefinition): string {
  const delay = /^xstate\.after\.([^.]+)\./.exec(eventType)?.[1];
  const trigger = delay === undefined ? eventType || 'always' : `after ${delay}`;
  return guard === undefined ? trigger : `${trigger} [${referenceName(guard)}]`;
}

function referenceName(reference: unknown): string {
  if (typeof reference === 'string') return reference;
  if (typeof reference === 'object' && reference !== null && 'type' in reference) {
    return String(reference.type);
  }
  throw new Error('a guard or action without a name cannot be drawn: name it in setup()');
}

const childrenOf = (node: AnyStateNode): AnyStateNode[] => Object.values(node.states);

const descendants = (node: AnyStateNode): AnyStateNode[] =>
  childrenOf(node).flatMap((child) => [child, ...descendants(child)]);

const isLeaf = (node: AnyStateNode): boolean => childrenOf(node).length === 0;

const isInside = (inner: AnyStateNode, outer: AnyStateNode): boolean =>
  inner !== outer && inner.id.startsWith(`${outer.id}.`);

/** The key, or the path if another state has the same key. Mermaid allows no dots in names. */
function nameOf(node: AnyStateNode): string {
  const isUnique = descendants(node.machine.root).every(
    (other) => other === node || other.key !== node.key,
  );
  return isUnique ? node.key : node.path.join('_');
}

if (process.argv[1] === fileURLToPath(import.meta.url)) writeFileSync(PAGE_PATH, chartsPage());
