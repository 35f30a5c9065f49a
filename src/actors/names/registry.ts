/** The merged names and groups of all nodes. */
import type { NodeId } from '../../membership/node-id.ts';
import { Ref, type RefHost } from '../refs/ref.ts';
import { keyOf, type NameEntry } from './entry.ts';
import { parseServiceGroup } from './service-groups.ts';

/** A run of a node, with the entries of its actors. The entries end with this run. */
export interface Owner {
  readonly nodeId: NodeId;
  readonly uid: string;
  readonly entries: Map<string, NameEntry>;
}

export class Registry {
  readonly names = new NameTable();
  readonly groups: GroupTable;
  /** Names of scope 'node'. */
  readonly locals = new Map<string, Ref>();
  readonly #refHost: RefHost;
  /** The number of entries, of all owners. */
  size = 0;
  /** Called for each new or removed entry of any node. */
  onChange: (owner: Owner, entry: NameEntry, isPresent: boolean) => void = () => {};

  /** `random`: uniform in [0, 1). */
  constructor(refHost: RefHost, random: () => number) {
    this.#refHost = refHost;
    this.groups = new GroupTable(random);
  }

  put(owner: Owner, entry: NameEntry): void {
    const key = keyOf(entry);
    const present = owner.entries.get(key);
    if (present?.number === entry.number && present.stamp === entry.stamp) return;
    if (!present) this.size += 1;
    owner.entries.set(key, entry);
    const ref = this.refTo(owner, entry.number);
    if (entry.kind === 'member') this.groups.add(entry.name, ref);
    else if (entry.kind === 'name') this.names.add(entry.name, { ref, stamp: entry.stamp });
    else this.locals.set(entry.name, ref);
    this.onChange(owner, entry, true);
  }

  /** Returns the removed entry. */
  remove(owner: Owner, key: string): NameEntry | undefined {
    const entry = owner.entries.get(key);
    if (!entry) return undefined;
    this.size -= 1;
    owner.entries.delete(key);
    const ref = this.refTo(owner, entry.number);
    if (entry.kind === 'member') this.groups.remove(entry.name, ref);
    else if (entry.kind === 'name') this.names.remove(entry.name, ref);
    else this.locals.delete(entry.name);
    this.onChange(owner, entry, false);
    return entry;
  }

  clear(owner: Owner): void {
    for (const key of [...owner.entries.keys()]) this.remove(owner, key);
  }

  refTo({ nodeId, uid }: Owner, number: number): Ref {
    return new Ref(this.#refHost, nodeId, uid, number);
  }
}

/** The cluster-wide names, each with its claims in order of precedence. The first claim wins. */
export class NameTable {
  readonly #claims = new Map<string, readonly Claim<Ref>[]>();
  /** Names with changes not yet emitted to the listeners. */
  readonly changed = new Set<string>();

  holder(name: string): Ref | undefined {
    return this.#claims.get(name)?.[0]?.ref;
  }

  /** Adds a claim, in place of an earlier claim of the same node. */
  add(name: string, claim: Claim<Ref>): void {
    const others = this.#others(name, claim.ref);
    const before = others.filter((other) => precedes(other, claim));
    this.#claims.set(name, [...before, claim, ...others.slice(before.length)]);
    this.changed.add(name);
  }

  /** Removes the claim of the actor's node. */
  remove(name: string, ref: Ref): void {
    const others = this.#others(name, ref);
    if (others.length > 0) this.#claims.set(name, others);
    else this.#claims.delete(name);
    this.changed.add(name);
  }

  /** The holder of each name, sorted by name. */
  all(): ReadonlyMap<string, Ref> {
    const holders = [...this.#claims].flatMap(([name, [first]]) =>
      first ? [[name, first.ref] as const] : [],
    );
    return new Map(holders.sort(([a], [b]) => compareTexts(a, b)));
  }

  #others(name: string, { nodeId, uid }: Ref): readonly Claim<Ref>[] {
    const claims = this.#claims.get(name) ?? [];
    return claims.filter(({ ref }) => ref.nodeId !== nodeId || ref.uid !== uid);
  }
}

interface Members {
  readonly byId: Map<string, Ref>;
  /** The cached, sorted list. Null after a change, until the members are read again. */
  sorted: readonly Ref[] | null;
  turn: number;
}

const NOBODY: readonly Ref[] = Object.freeze([]);

/** The groups with at least one member. */
export class GroupTable {
  readonly #groups = new Map<string, Members>();
  readonly #random: () => number;
  /** Groups with changes not yet emitted to the listeners. */
  readonly changed = new Set<string>();
  /** Increases whenever a service or a method gets its first replica, or loses its last one. */
  servicesVersion = 0;

  /** `random`: uniform in [0, 1). */
  constructor(random: () => number) {
    this.#random = random;
  }

  get size(): number {
    return this.#groups.size;
  }

  /** The names of all groups, sorted. */
  names(): readonly string[] {
    return [...this.#groups.keys()].sort(compareTexts);
  }

  add(group: string, ref: Ref): void {
    const members = this.#groups.get(group) ?? this.#create(group);
    members.byId.set(ref.id, ref);
    members.sorted = null;
    this.changed.add(group);
  }

  remove(group: string, ref: Ref): void {
    const members = this.#groups.get(group);
    if (!members?.byId.delete(ref.id)) return;
    members.sorted = null;
    if (members.byId.size === 0) {
      this.#groups.delete(group);
      if (parseServiceGroup(group)) this.servicesVersion += 1;
    }
    this.changed.add(group);
  }

  /** The members in the same order on every node. The list is reused until the members change. */
  members(group: string): readonly Ref[] {
    const members = this.#groups.get(group);
    if (!members) return NOBODY;
    members.sorted ??= Object.freeze([...members.byId.values()].sort(compareActors));
    return members.sorted;
  }

  /** Advances the group's round-robin position, and returns it. */
  turn(group: string): number {
    const members = this.#groups.get(group);
    if (!members) return 0;
    members.turn = (members.turn + 1) % members.byId.size;
    return members.turn;
  }

  /**
   * Creates a group. Round-robin starts at random, or all nodes would begin with the same member.
   */
  #create(group: string): Members {
    if (parseServiceGroup(group) !== null) this.servicesVersion += 1;
    const turn = Math.floor(this.#random() * 2 ** 30);
    const members: Members = { byId: new Map(), sorted: null, turn };
    this.#groups.set(group, members);
    return members;
  }
}

/**
 * A registration of a name. Nodes that are not connected may register the same name. The oldest
 * claim wins, because its actor is already in use: a new or reconnected node cannot take its name.
 */
export interface Claim<TActor extends ActorId = ActorId> {
  readonly ref: TActor;
  readonly stamp: number;
}

/** Orders two claims in the same way on every node. The actors' ids break a tie. */
export function precedes(a: Claim, b: Claim): boolean {
  if (a.stamp !== b.stamp) return a.stamp < b.stamp;
  return compareActors(a.ref, b.ref) < 0;
}

/**
 * A hybrid logical clock for registrations: milliseconds since 1970, but later than every stamp
 * seen from other nodes. Clock skew therefore matters only between nodes that had not met.
 */
export class HybridClock {
  #last = 0;

  next(wallMs: number): number {
    const next = Math.max(this.#last + 1, Math.floor(wallMs));
    // Saturate at the largest safe integer. From then on, the actors' ids decide.
    this.#last = Math.min(next, Number.MAX_SAFE_INTEGER);
    return this.#last;
  }

  observe(stamp: number): void {
    this.#last = Math.max(this.#last, stamp);
  }
}

export type ActorId = Pick<Ref, 'nodeId' | 'uid' | 'number'>;

function compareActors(a: ActorId, b: ActorId): number {
  return compareTexts(a.nodeId, b.nodeId) || compareTexts(a.uid, b.uid) || a.number - b.number;
}

/** Compares UTF-16 code units, because a locale's order would differ between machines. */
function compareTexts(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}
