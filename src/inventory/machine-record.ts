/** One machine on this node: its states, and how often its edges were taken. */
import type { AnyActorRef, AnyMachineSnapshot, AnyStateMachine, StateValue } from 'xstate';
import { type Chart, chartOf } from './chart.ts';
import { FailingSteps } from './failing-steps.ts';
import { logicName } from './labels.ts';
import { OWN } from './machine-id.ts';
import { stuckRuleOf } from './stuck-rule.ts';
import { StateRecord, type Visit } from './visits.ts';

/** States that are active together. All instances in them share the object. */
export interface Position {
  /** `paying.authorizing`; parallel states follow each other. */
  readonly text: string;
  /** Never empty, and without the root if there is another state. */
  readonly states: readonly StateRecord[];
}

export interface RecordHost {
  /** Whole milliseconds of the clock that does not jump. */
  now(): number;
  /** Null when there are too many. */
  machineOf(id: string, machine: AnyStateMachine): MachineRecord | null;
}

/** Of parallel states there may be many combinations. */
const MAX_POSITIONS = 10_000;

export class MachineRecord {
  readonly failing = new FailingSteps();
  readonly failingFeeds = new FailingSteps();
  readonly id: string;
  readonly chart: Chart;
  readonly states = new Map<string, StateRecord>();
  /** By the index of the edge in the chart. */
  readonly taken: number[];
  running = 0;
  ended = 0;
  /** Instances by key. Null until somebody asks for one, as the index takes memory. */
  index: Map<string, Visit> | null = null;
  readonly #host: RecordHost;
  readonly #machine: AnyStateMachine;
  readonly #positions = new Map<string, Position>();

  constructor(host: RecordHost, id: string, machine: AnyStateMachine) {
    this.#host = host;
    this.id = id;
    this.#machine = machine;
    this.chart = chartOf(machine);
    this.taken = this.chart.edges.map(() => 0);
  }

  isOf(machine: AnyStateMachine): boolean {
    return this.#machine === machine;
  }

  now(): number {
    return this.#host.now();
  }

  took(edge: number): void {
    this.taken[edge] = (this.taken[edge] ?? 0) + 1;
  }

  /** A machine that runs inside this one. */
  inner({ src }: AnyActorRef, { machine }: AnyMachineSnapshot): MachineRecord | null {
    // Ids of actors may be new for each of them.
    const name = logicName(src, machine.id);
    return this.#host.machineOf(this.id === OWN ? `node:${name}` : `${this.id}/${name}`, machine);
  }

  /** `peer:web@10.0.0.1:4369` in the chart of the node has the key `web@10.0.0.1:4369`. */
  innerKey(key: string | number, { id }: AnyActorRef): string {
    return this.id === OWN ? id.slice(id.indexOf(':') + 1) : `${key}/${id}`;
  }

  positionAt(value: StateValue): Position {
    const name = nameOf(value);
    const known = this.#positions.get(name);
    if (known) return known;
    const { root } = this.#machine;
    const nodes = nodesAt(root, value);
    const active = nodes.length > 0 ? nodes : [root];
    const states = active.map((node) => this.#stateAt(node));
    const position = { text: positionText(value), states };
    if (this.#positions.size >= MAX_POSITIONS) this.#positions.clear();
    this.#positions.set(name, position);
    return position;
  }

  #stateAt(node: Node): StateRecord {
    const { id, states } = node;
    const isInnermost = Object.keys(states).length === 0;
    const state = this.states.get(id) ?? new StateRecord(id, isInnermost, stuckRuleOf(node));
    this.states.set(id, state);
    return state;
  }
}

type Node = AnyStateMachine['root'];

function nodesAt({ states }: Node, value: StateValue): readonly Node[] {
  const inner = typeof value === 'string' ? { [value]: {} } : value;
  return Object.entries(inner).flatMap(([key, below = {}]) => {
    const node: Node | undefined = states[key];
    return node ? [node, ...nodesAt(node, below)] : [];
  });
}

/** Quicker than JSON; no state has a name with these characters. */
function nameOf(value: StateValue): string {
  if (typeof value === 'string') return value;
  let name = '';
  for (const key in value) name += `${key}\u0001${nameOf(value[key] ?? '')}\u0002`;
  return name;
}

/** A value of XState for people: `paying.authorizing`, or `basket.picking, rider.coming`. */
export function positionText(value: StateValue): string {
  return pathsIn(value).join(', ');
}

function pathsIn(value: StateValue): readonly string[] {
  if (typeof value === 'string') return [value];
  return Object.entries(value).flatMap(([key, below = {}]) => {
    const paths = pathsIn(below);
    return paths.length === 0 ? [key] : paths.map((path) => `${key}.${path}`);
  });
}
