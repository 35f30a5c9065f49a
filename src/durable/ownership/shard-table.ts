import type { LeaseId, ShardClaim, ShardRow } from '../store/entity-store.ts';
import { moveShard, type ShardEvent, type ShardState } from './shard-chart.ts';
import type { ShardHost } from './shard-host.ts';

/** This node's knowledge of a shard. */
export interface Shard {
  readonly kind: string;
  readonly shard: number;
  readonly state: ShardState;
  /**
   * The owner's lease id. It is null if the shard has no owner, or if the owner is unknown until
   * the shard map is read again (see `doubt`).
   */
  readonly leaseId: LeaseId | null;
  readonly epoch: number;
  /** When this node first saw the shard without a live owner; null while it has one. */
  readonly freeSinceMs: number | null;
}

/** The ownership of a shard by one lease, during one epoch. */
export interface Tenure extends ShardClaim {
  readonly leaseId: LeaseId;
}

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

interface ShardEntry extends Mutable<Shard> {
  /**
   * The value of the counter `nextSequence` when this node learned the owner and epoch. A query of
   * the store that began at a lower value may return an outdated owner.
   */
  learnedAt: number;
  /** The callers of `settled`. Most shards never have one. */
  waiting: (() => void)[] | null;
}

/**
 * The shards of all kinds: the last known owner and epoch, and each shard's state on this node.
 *
 * A shard's epoch (fencing token) grows with each change of owner. So the report with the highest
 * epoch wins, in whatever order messages and replies arrive. The exception is a store that has lost
 * writes in a failover. If this node learns an epoch, then queries the store and gets a lower one,
 * it accepts the lower one (see `nextSequence`).
 */
export class ShardTable {
  readonly #host: ShardHost;
  readonly #kinds = new Map<string, Map<number, ShardEntry>>();
  /**
   * Caches each kind's shards in order, since each hand-over batch reads them repeatedly. Adding a
   * shard invalidates the cache.
   */
  readonly #sorted = new Map<string, readonly ShardEntry[]>();
  /** Caches the list of the shards of all kinds. */
  #all: readonly ShardEntry[] | null = null;
  #own: LeaseId | null = null;
  #sequence = 0;

  constructor(host: ShardHost) {
    this.#host = host;
  }

  get(kind: string, shard: number): Shard | undefined {
    return this.#kinds.get(kind)?.get(shard);
  }

  get kinds(): readonly string[] {
    return [...this.#kinds.keys()];
  }

  /** The shards of a kind, ordered by shard number. */
  ofKind(kind: string): readonly Shard[] {
    const known = this.#sorted.get(kind);
    if (known) return known;
    const entries = this.#kinds.get(kind)?.values() ?? [];
    const sorted = [...entries].sort((a, b) => a.shard - b.shard);
    this.#sorted.set(kind, sorted);
    return sorted;
  }

  all(): readonly Shard[] {
    return this.#entries;
  }

  /** The shards that this node owns, including those that it is still handing over. */
  held(): readonly Shard[] {
    return this.all().filter(isHeld);
  }

  /** Sets this node's lease id; null if the node has no lease. */
  setOwnLease(leaseId: LeaseId | null): void {
    this.#own = leaseId;
    for (const entry of this.#entries) this.#compare(entry);
  }

  /**
   * Increments and returns a counter that orders events on this node. Call it before querying the
   * store for the shards' owners, and pass the number to `read` as `requestedAt`. If this node
   * learns of a newer owner while the query runs, `read` then does not overwrite it with the
   * query's stale result.
   */
  nextSequence(): number {
    this.#sequence += 1;
    return this.#sequence;
  }

  /**
   * Applies the shard map from the store. Returns those of this node's shards whose epoch in the
   * store has gone down, because the store has lost writes, as in a failover. The caller must
   * assign them to this node again in the store, which gives them a new epoch.
   */
  read(rows: readonly ShardRow[], requestedAt: number, nowMs: number): readonly ShardClaim[] {
    const regressed: ShardClaim[] = [];
    let isRewound = false;
    for (const { kind, shard, life: leaseId, epoch, isFree } of rows) {
      const entry = this.#entry(kind, shard);
      if (entry.learnedAt > requestedAt && epoch <= entry.epoch) continue;
      const hasRegressed = epoch < entry.epoch;
      isRewound ||= hasRegressed;
      entry.freeSinceMs = isFree ? (entry.freeSinceMs ?? nowMs) : null;
      const owner = isFree ? null : leaseId;
      if (hasRegressed && owner !== null && owner === this.#own) {
        regressed.push({ kind, shard, epoch });
        this.#set(entry, null, epoch);
      } else {
        this.#set(entry, owner, epoch);
      }
    }
    if (isRewound) this.#host.rewound?.();
    return regressed;
  }

  /**
   * Records a shard's owner, learned from a peer's message or from the store's reply to a claim.
   * Returns false, and changes nothing, unless the epoch is newer than the known one.
   */
  learn({ kind, shard, epoch, leaseId }: Tenure): boolean {
    const entry = this.#entry(kind, shard);
    if (epoch <= entry.epoch) return false;
    entry.freeSinceMs = null;
    this.#set(entry, leaseId, epoch);
    return true;
  }

  /**
   * Treats the owner as unknown until the shard map is read again, as when the store has refused
   * this node's write for the shard.
   */
  doubt(kind: string, shard: number): void {
    const entry = this.#entry(kind, shard);
    this.#set(entry, null, entry.epoch);
  }

  send(kind: string, shard: number, event: ShardEvent): void {
    this.#send(this.#entry(kind, shard), event);
  }

  /** Waits while the shard is being claimed or handed over. */
  settled(kind: string, shard: number): Promise<void> {
    const entry = this.#entry(kind, shard);
    if (!isTransitional(entry.state)) return Promise.resolve();
    return new Promise((resolve) => {
      entry.waiting ??= [];
      entry.waiting.push(resolve);
    });
  }

  #set(entry: ShardEntry, leaseId: LeaseId | null, epoch: number): void {
    const isMoved = entry.leaseId !== leaseId || entry.epoch !== epoch;
    entry.learnedAt = this.nextSequence();
    if (!isMoved) return;
    // A shard that is free when this node first sees it has no previous owner to report.
    if (entry.epoch === -1 && leaseId === null) {
      entry.epoch = epoch;
      return;
    }
    // On a new epoch, unload the shard's entities even if this node owns the shard both before and
    // after. Another node may have owned it in between, and changed the entities' records.
    if (entry.epoch !== epoch) this.#send(entry, 'elsewhere');
    entry.leaseId = leaseId;
    entry.epoch = epoch;
    this.#compare(entry);
    this.#host.moved(entry.kind, entry.shard);
  }

  #compare(entry: ShardEntry): void {
    const isMine = entry.leaseId !== null && entry.leaseId === this.#own;
    this.#send(entry, isMine ? 'mine' : 'elsewhere');
  }

  #send(entry: ShardEntry, event: ShardEvent): void {
    const { state, effects } = moveShard(entry.state, event);
    entry.state = state;
    for (const effect of effects) {
      if (effect === 'gain') this.#host.gained(entry.kind, entry.shard, entry.epoch);
      if (effect === 'lose') this.#host.lost(entry.kind, entry.shard);
      if (effect === 'retain') this.#host.kept(entry.kind, entry.shard);
    }
    if (entry.waiting === null || isTransitional(state)) return;
    for (const resolve of entry.waiting.splice(0)) resolve();
  }

  get #entries(): readonly ShardEntry[] {
    this.#all ??= [...this.#kinds.values()].flatMap((shards) => [...shards.values()]);
    return this.#all;
  }

  #entry(kind: string, shard: number): ShardEntry {
    const known = this.#kinds.get(kind)?.get(shard);
    if (known) return known;
    const shards = this.#kinds.get(kind) ?? new Map<number, ShardEntry>();
    this.#kinds.set(kind, shards);
    const entry: ShardEntry = {
      kind,
      shard,
      state: 'remote',
      leaseId: null,
      epoch: -1,
      freeSinceMs: null,
      learnedAt: 0,
      waiting: null,
    };
    shards.set(shard, entry);
    this.#sorted.delete(kind);
    this.#all = null;
    return entry;
  }
}

/** True while a shard is being claimed or handed over. Its requests wait in these states. */
function isTransitional(state: ShardState): boolean {
  return state === 'claiming' || state === 'handing';
}

function isHeld({ state }: Shard): boolean {
  return state === 'owned' || state === 'preparing' || state === 'handing';
}
