/** Tracks the shards that this node is handing over, and groups them into batches. */
import { DURABLE } from '../../limits/durable.ts';
import type { Clock } from '../../ports.ts';
import type { LeaseId } from '../store/entity-store.ts';
import { ByKind } from '../support/by-kind.ts';
import type { LeaseTable } from './lease-table.ts';
import type { ShardHost } from './shard-host.ts';
import type { Shard, ShardTable } from './shard-table.ts';

/**
 * The minimum number of shards in a hand-over batch. Shards move in batches so that a request waits
 * only for the batch of its own shard, not for all shards.
 */
const MIN_BATCH_SIZE = 4;

/**
 * The longest interval between the starts of two batches of shards. A batch starts sooner if the
 * previous one has finished.
 */
export const BATCH_INTERVAL_MS = 50;

/**
 * Sets the deadline for moving shards that are still busy after the grace period (the time that a
 * hand-over waits for running promises). These shards move anyway, in batches. With a grace period
 * of 5 s, the last batch should start 5.5 s after that period began.
 */
const LAST_BATCH_FACTOR = 1.1;

export interface Departure {
  readonly kind: string;
  readonly shard: number;
  /**
   * The epoch (fencing token) under which this node owns the shard. A newer epoch means that the
   * owner has changed, which cancels this hand-over.
   */
  readonly epoch: number;
  /**
   * The lease of the node that receives the shard. If null, no node receives it, and the shard
   * becomes free when this node's lease ends.
   */
  to: LeaseId | null;
  /**
   * The progress of the hand-over. While `waiting`, the shard still serves requests. Shards are
   * handed over in batches, and a shard is `moving` once its batch has started. `released` means
   * that no node receives the shard, so it becomes free when this node's lease ends.
   */
  stage: 'waiting' | 'moving' | 'released';
  /** Whether the shard has stopped starting attempts of steps. */
  isDraining: boolean;
  /**
   * When the grace period began: the time in which the running promise actors of the shard's
   * entities may finish before the shard moves.
   */
  sinceMs: number;
  gracePeriodMs: number;
}

export interface DeparturesNeeds {
  readonly clock: Clock;
  readonly host: ShardHost;
  readonly shards: ShardTable;
  readonly leases: LeaseTable;
}

export class Departures {
  readonly #needs: DeparturesNeeds;
  #departures = new ByKind<number, Departure>();
  /**
   * For each kind: how long a hand-over waits for the entities' running promises. It is always set
   * before this node owns shards of the kind.
   */
  readonly #gracePeriodsMs = new Map<string, number>();
  /**
   * Once this node is leaving the cluster: how long a hand-over waits for running promises. It then
   * replaces `#gracePeriodsMs` for all kinds. Null until then.
   */
  #leavingGracePeriodMs: number | null = null;

  constructor(needs: DeparturesNeeds) {
    this.#needs = needs;
  }

  get({ kind, shard }: Pick<Shard, 'kind' | 'shard'>): Departure | undefined {
    return this.#departures.get(kind, shard);
  }

  /**
   * Registers the hand-over of a shard. If this node has lost and regained the shard, an obsolete
   * hand-over may still be registered, and is replaced.
   */
  add({ kind, shard, epoch }: Shard, to: LeaseId | null): Departure {
    const departure: Departure = {
      kind,
      shard,
      epoch,
      to,
      stage: 'waiting',
      isDraining: false,
      sinceMs: this.#needs.clock.now(),
      gracePeriodMs: this.#gracePeriodOf(kind),
    };
    this.#departures.set(kind, shard, departure);
    return departure;
  }

  forget({ kind, shard }: Departure): void {
    this.#departures.delete(kind, shard);
  }

  clear(): void {
    this.#departures = new ByKind();
  }

  /**
   * Sets how long a hand-over waits for running promises, and restarts that wait for the pending
   * hand-overs. A null `kind` means that this node is leaving, so the period applies to all kinds.
   */
  setGracePeriod(gracePeriodMs: number, kind: string | null): void {
    if (kind === null) this.#leavingGracePeriodMs = gracePeriodMs;
    else this.#gracePeriodsMs.set(kind, gracePeriodMs);
    const sinceMs = this.#needs.clock.now();
    for (const departure of this.#departures.values()) {
      if (kind !== null && departure.kind !== kind) continue;
      departure.sinceMs = sinceMs;
      departure.gracePeriodMs = this.#gracePeriodOf(departure.kind);
    }
  }

  /**
   * Whether the shard's hand-over is still valid. It becomes invalid when this node loses the shard
   * or its lease. The store transfers a shard without checking that the requesting node owns it. So
   * without this check, the node could give away a shard that now has another owner.
   */
  isUnderWay(departure: Departure): boolean {
    if (this.get(departure) !== departure) return false;
    const known = this.#needs.shards.get(departure.kind, departure.shard);
    if (known?.epoch === departure.epoch && known.state !== 'remote') return true;
    this.forget(departure);
    return false;
  }

  get waiting(): readonly Departure[] {
    const all = this.#departures.values();
    return all.filter((each) => this.isUnderWay(each) && each.stage === 'waiting');
  }

  get hasWaiting(): boolean {
    return this.#departures
      .values()
      .some((each) => each.stage === 'waiting' && this.isUnderWay(each));
  }

  /**
   * The next batch of shards to hand over. It is empty if no waiting shard can move yet, for
   * example because all have running work. All shards of a batch go to the same node, because one
   * statement transfers them.
   */
  nextBatch(waiting: readonly Departure[]): readonly Departure[] {
    const going = waiting.filter(({ to }) => to !== null);
    if (going.length === 0) return this.#mayRelease(waiting) ? waiting : [];
    const ordered = this.#loadedFirst(going);
    const first = this.#firstOf(ordered);
    if (first === undefined) return [];
    return this.isWarmingUp(first.to) ? [first] : this.#batchFor(first.to, ordered);
  }

  /**
   * Builds a batch for the receiver `to`. The number of shards is computed for each kind
   * separately. At most `shardsAtOnce` shards move at a time, so that no statement exceeds its
   * timeout.
   */
  #batchFor(to: LeaseId | null, going: readonly Departure[]): readonly Departure[] {
    const counts = new Map<string, number>();
    for (const { kind } of going) counts.set(kind, (counts.get(kind) ?? 0) + 1);
    const remaining = new Map<string, number>();
    const maxSize = DURABLE.shardsAtOnce - this.#moving;
    const batch: Departure[] = [];
    for (const departure of going) {
      if (batch.length >= maxSize) break;
      const { kind } = departure;
      const left = remaining.get(kind);
      if (departure.to !== to || left === 0 || !this.#isReady(departure)) continue;
      remaining.set(kind, (left ?? this.#batchSize(counts.get(kind) ?? 0, departure)) - 1);
      batch.push(departure);
    }
    return batch;
  }

  /**
   * Sorts the shards that have loaded entities first, because their steps cannot start until the
   * move is done. Such a shard also gives a newly joined receiver code to run, and so warms up its
   * JIT compiler.
   */
  #loadedFirst(going: readonly Departure[]): readonly Departure[] {
    const { host } = this.#needs;
    const loaded: Departure[] = [];
    const idle: Departure[] = [];
    for (const each of going) (host.isAwake(each.kind, each.shard) ? loaded : idle).push(each);
    return loaded.concat(idle);
  }

  /**
   * Whether this node may give up the `waiting` shards, which no other node can take. Nobody serves
   * them afterwards, so this node keeps them until both of these hold:
   * - No other shard is still being moved.
   * - None of the `waiting` shards has running work that a hand-over must wait for (`#isReady`).
   */
  #mayRelease(waiting: readonly Departure[]): boolean {
    return this.#moving === 0 && waiting.every((each) => this.#isReady(each));
  }

  get #moving(): number {
    return this.#departures.values().filter(({ stage }) => stage === 'moving').length;
  }

  /**
   * The first shard that can move now. A receiver that has just joined (see `isWarmingUp`) is
   * skipped if it already owns a shard.
   */
  #firstOf(going: readonly Departure[]): Departure | undefined {
    const all = this.#needs.shards.all();
    const receivers = [...new Set(going.map(({ to }) => to))];
    const full = receivers.filter(
      (to) => this.isWarmingUp(to) && all.some(({ leaseId }) => leaseId === to),
    );
    return going.find((each) => !full.includes(each.to) && this.#isReady(each));
  }

  /**
   * Whether the lease `to` belongs to a node that has only just joined. Such a node is slow while
   * V8 compiles its code, so it gets only one shard for now. Always false if this node is leaving,
   * since it cannot wait.
   */
  isWarmingUp(to: LeaseId | null): boolean {
    const { clock, leases } = this.#needs;
    const isLeaving = this.#leavingGracePeriodMs !== null;
    return !isLeaving && to !== null && leases.isNew(to, clock.now());
  }

  #gracePeriodOf(kind: string): number {
    return this.#leavingGracePeriodMs ?? this.#gracePeriodsMs.get(kind) ?? 0;
  }

  #isReady({ kind, shard, sinceMs, gracePeriodMs }: Departure): boolean {
    const { clock, host } = this.#needs;
    if (host.isPinned?.(kind, shard)) return false;
    return clock.now() >= sinceMs + gracePeriodMs || host.isQuiet(kind, shard);
  }

  /**
   * The number of shards to put in the next batch, out of the `count` that are waiting. It is large
   * enough for the last batch to start by a deadline, even if each batch takes `BATCH_INTERVAL_MS`.
   * The deadline depends on the grace period, in which the entities' promises may finish:
   * - During that period, the deadline is its end.
   * - After it, the deadline is slightly later (see `LAST_BATCH_FACTOR`).
   */
  #batchSize(count: number, { sinceMs, gracePeriodMs }: Departure): number {
    const now = this.#needs.clock.now();
    const isInGracePeriod = now < sinceMs + gracePeriodMs;
    const until = sinceMs + gracePeriodMs * (isInGracePeriod ? 1 : LAST_BATCH_FACTOR);
    const batches = Math.max(1, Math.floor((until - now) / BATCH_INTERVAL_MS));
    return Math.max(MIN_BATCH_SIZE, Math.ceil(count / batches));
  }
}
