/** One machine on this node: its states, and how often its edges were taken. */
import type { AnyActorRef, AnyMachineSnapshot, AnyStateMachine, StateValue } from 'xstate';
import { type Chart, chartOf } from './chart.ts';
import { FailingSteps } from './failing-steps.ts';
import { logicName } from './labels.ts';
import { OWN } from './machine-id.ts';
import { declaredMsOf } from './stuck-rule.ts';
import { StateRecord, type Visit } from './visits.ts';

/** A set of states that are active together. All instances in these states share one object. */
export interface Position {
  /** The innermost states, such as `paying.authorizing`. Commas separate parallel regions. */
  readonly text: string;
  /** The active states. The root is among them only if the machine has no other state. */
  readonly states: readonly StateRecord[];
}

export interface RecordHost {
  /** The monotonic time, in whole milliseconds. */
  now(): number;
  /** Finds or creates the record of a machine. Returns null if the inventory is full. */
  machineOf(id: string, machine: AnyStateMachine): MachineRecord | null;
}

/** Bounds the cache of positions, since parallel regions may have very many combinations. */
const MAX_POSITIONS = 10_000;

export class MachineRecord {
  readonly failing = new FailingSteps();
  readonly failedJobs = new FailingSteps();
  readonly failingFeeds = new FailingSteps();
  readonly id: string;
  readonly chart: Chart;
  readonly states = new Map<string, StateRecord>();
  /** How often each edge was taken, by its index in the chart. */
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

  /** Returns the record of a child machine. */
  inner({ src }: AnyActorRef, { machine }: AnyMachineSnapshot): MachineRecord | null {
    // The record is named after the logic, since each child may have another id.
    const name = logicName(src, machine.id);
    return this.#host.machineOf(this.id === OWN ? `node:${name}` : `${this.id}/${name}`, machine);
  }

  /**
   * The key of a child machine: `PARENT_KEY/CHILD_ID`. A child of the node's own machine instead
   * uses its id without the prefix, so `peer:web@10.0.0.1:4369` gets `web@10.0.0.1:4369`.
   */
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
    const state = this.states.get(id) ?? new StateRecord(id, isInnermost, declaredMsOf(node));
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

/** A cache key for a state value. It is faster than JSON, and state names lack these separators. */
function nameOf(value: StateValue): string {
  if (typeof value === 'string') return value;
  let name = '';
  for (const key in value) name += `${key}\u0001${nameOf(value[key] ?? '')}\u0002`;
  return name;
}

/** Formats a state value, as in `paying.authorizing` or `basket.picking, rider.coming`. */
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
