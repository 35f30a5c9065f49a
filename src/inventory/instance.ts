/** The inventory's record of one running actor. That of an idle actor takes about 130 bytes. */
import type { AnyActorRef, AnyMachineSnapshot, AnyTransitionDefinition } from 'xstate';
import { edgeIndexOf } from './chart.ts';
import type { MachineRecord, Position } from './machine-record.ts';
import { RecentTransitions, type Taken } from './recent-transitions.ts';
import type { Recorder } from './tap.ts';
import { Visit } from './visits.ts';

/** The edges that are kept for one transition. A loop of `always` may take many thousands. */
const MAX_EDGES = 32;

/** The times of an instance that was restored from a record, on the monotonic clock. */
export interface Restored {
  /** When the instance entered its state. Null for a child machine, whose time is not stored. */
  readonly since: number | null;
  /** When the record was written. The machine has not moved since then. */
  readonly recordedAt: number;
}

/**
 * An additional `Visit` (a stay in one state), for an instance of a nested or parallel machine,
 * which is in several states at once.
 */
class FurtherVisit extends Visit {
  readonly instance: Instance;

  constructor(instance: Instance) {
    super();
    this.instance = instance;
  }
}

/**
 * An `Instance` doubles as its own first `Visit` (its stay in a state), which saves an object for
 * machines with one active state.
 */
export class Instance extends Visit implements Recorder {
  forward: Recorder['forward'] = null;
  history: Recorder['history'];
  readonly actor: AnyActorRef;
  readonly machine: MachineRecord;
  readonly key: string | number;
  /** The active states. Null before the start and after the end. */
  position: Position | null = null;
  /** The recent transitions. Null until the first one. */
  transitions: RecentTransitions | null = null;
  #further: readonly FurtherVisit[] = NONE;
  /** The edges that the current transition has taken so far. */
  #taken: Taken | null = null;
  readonly #restored: Restored | null;

  /** `restored` is null for a new instance. */
  constructor(
    actor: AnyActorRef,
    machine: MachineRecord,
    key: string | number,
    restored: Restored | null = null,
  ) {
    super();
    this.actor = actor;
    this.machine = machine;
    this.key = key;
    this.#restored = restored;
  }

  /** Whether `transitions` reaches back to the start of the instance. */
  get hasAllSteps(): boolean {
    return this.#restored === null && this.transitions?.isCut !== true;
  }

  get visits(): readonly Visit[] {
    return this.state ? [this, ...this.#further] : this.#further;
  }

  took(transitions: readonly AnyTransitionDefinition[], event: string): void {
    for (const transition of transitions) {
      const edge = edgeIndexOf(transition);
      if (edge === undefined) continue;
      this.machine.took(edge);
      this.#taken = this.#withEdge(edge, event);
    }
  }

  /**
   * Adds an edge to `#taken`. A lone edge is stored as its index, unless it is a wildcard, which
   * does not identify the event.
   */
  #withEdge(edge: number, event: string): Taken {
    const { edges } = this.machine.chart;
    const taken = this.#taken;
    if (taken === null) return edges[edge]?.event === event ? edge : { event, edges: [edge] };
    if (typeof taken !== 'number') {
      const { event: first, edges: before } = taken;
      return before.length < MAX_EDGES ? { event: first, edges: [...before, edge] } : taken;
    }
    return { event: edges[taken]?.event ?? event, edges: [taken, edge] };
  }

  rested({ status, value }: AnyMachineSnapshot): void {
    if (status !== 'active') return this.ended();
    const { machine, position } = this;
    const next = machine.positionAt(value);
    if (next === position && this.#taken === null) return;
    const now = machine.now();
    if (position === null) {
      const { since = now, recordedAt = now } = this.#restored ?? {};
      this.#move(next, since ?? recordedAt);
    } else {
      this.transitions ??= this.#begun(position);
      this.transitions.add(now, this.#taken, next);
      if (next !== position) this.#move(next, now);
    }
    this.#taken = null;
  }

  /**
   * Creates the list of transitions, with the entry into the first state. It is created lazily,
   * since many instances never move.
   */
  #begun(first: Position): RecentTransitions {
    const transitions = new RecentTransitions();
    if (this.#restored?.since !== null) transitions.add(this.since, null, first);
    return transitions;
  }

  ended(): void {
    if (this.#leave(this.machine.now())) this.machine.ended += 1;
  }

  left(): void {
    this.#leave(null);
  }

  forChild(child: AnyActorRef, snapshot: AnyMachineSnapshot): Recorder | null {
    const { machine, key } = this;
    const inner = machine.inner(child, snapshot);
    // Restored children start before their parent's first snapshot, while it has no position.
    const restored = this.position === null ? this.#restored : null;
    const times = restored && { since: null, recordedAt: restored.recordedAt };
    return inner && new Instance(child, inner, machine.innerKey(key, child), times);
  }

  #leave(now: number | null): boolean {
    if (this.position === null) return false;
    for (const visit of this.visits) visit.state?.leave(visit, now);
    this.#further = NONE;
    this.position = null;
    this.machine.running -= 1;
    const { index } = this.machine;
    const name = String(this.key);
    // A new instance with the same key may have started already.
    if (index?.get(name) === this) index.delete(name);
    return true;
  }

  #move(next: Position, now: number): void {
    if (this.position === null) {
      this.machine.running += 1;
      this.machine.index?.set(String(this.key), this);
    }
    this.position = next;
    const [first] = next.states;
    if (next.states.length === 1 && first && this.#further.length === 0) {
      this.state?.leave(this, now);
      return first.enter(this, now);
    }
    for (const visit of this.visits) {
      if (visit.state && !next.states.includes(visit.state)) visit.state.leave(visit, now);
    }
    const kept = this.visits.map(({ state }) => state);
    const free = [this, ...this.#further].filter(({ state }) => state === null);
    for (const state of next.states) {
      if (!kept.includes(state)) state.enter(free.shift() ?? this.#furtherVisit(), now);
    }
    this.#further = this.#further.filter(({ state }) => state !== null);
  }

  #furtherVisit(): Visit {
    const visit = new FurtherVisit(this);
    this.#further = [...this.#further, visit];
    return visit;
  }
}

const NONE: readonly never[] = [];

export function instanceOf(visit: Visit): Instance | null {
  if (visit instanceof Instance) return visit;
  return visit instanceof FurtherVisit ? visit.instance : null;
}

/** Finds an instance by key. The first call for a machine builds an index of all its instances. */
export function findInstance(machine: MachineRecord, key: string): Instance | null {
  machine.index ??= indexOf(machine);
  const found = machine.index.get(key);
  return found ? instanceOf(found) : null;
}

/** Searches without building an index, which would stay in memory. */
export function searchInstance(machine: MachineRecord, key: string): Instance | null {
  if (machine.index) return findInstance(machine, key);
  for (const instance of instancesOf(machine)) if (String(instance.key) === key) return instance;
  return null;
}

function indexOf(machine: MachineRecord): Map<string, Visit> {
  const index = new Map<string, Visit>();
  for (const instance of instancesOf(machine)) index.set(String(instance.key), instance);
  return index;
}

function* instancesOf({ states }: MachineRecord): Generator<Instance> {
  for (const { oldest } of states.values()) {
    for (let visit = oldest; visit; visit = visit.newer) {
      const instance = instanceOf(visit);
      if (instance) yield instance;
    }
  }
}
