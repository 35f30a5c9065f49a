/**
 * Reports when any operation of a store keeps failing, and when the store recovers. If only the
 * statements of some entities keep failing, it reports those entities.
 */
import { StoreError } from '../../errors/stores.ts';
import type { Clock } from '../../ports.ts';
import { Alarm } from '../../support/alarm.ts';
import type { StoreReach } from '../ownership/shard-host.ts';
import type { EntityName } from '../store/entity-store.ts';
import type { CallWatch } from '../store/measured.ts';

/** An operation that fails for this long is reported. Shorter failures only cause delays. */
const PERSISTENT_MS = 3_000;
/**
 * A failure is forgotten if the operation is not tried again for this long. Otherwise it could stay
 * forever: a node that reports "not ready" may get no more requests, and so make no successful
 * write that clears it.
 */
const REMEMBERED_MS = 30_000;
/**
 * An entity is reported when its reads or writes keep failing for this long, while those of other
 * entities succeed.
 */
const STUCK_MS = 10_000;
/** Maximum number of failing entities tracked at once. More reports would only flood the log. */
const MAX_STUCK = 100;

interface Reporter {
  storeFailed(store: string, error: unknown): void;
  storeRecovered(store: string): void;
  storeRewound(store: string): void;
  entityTroubled(entity: string, error: unknown): void;
}

interface Failing {
  readonly since: number;
  at: number;
  error: StoreError;
}

export class StoreHealth implements CallWatch {
  readonly #store: string;
  readonly #clock: Clock;
  readonly #reporter: Reporter;
  /** Current failures, by store operation. */
  readonly #failing = new Map<string, Failing>();
  /**
   * Current failures of single entities, keyed by operation and entity, so that `#watch` can report
   * an entity that fails while others succeed. `since` becomes infinite once a failure has been
   * reported, so that it is reported only once.
   */
  readonly #stuck = new Map<string, Failing>();
  readonly #expiry: Alarm;
  /**
   * The error with which this node's lease renewals fail. It is null until they have failed for so
   * long that other nodes may take over this node's shards.
   */
  #unavailable: unknown = null;
  #rewoundAt = Number.NEGATIVE_INFINITY;
  #isReported = false;
  #isStopped = false;

  constructor(store: string, clock: Clock, reporter: Reporter) {
    this.#store = store;
    this.#clock = clock;
    this.#reporter = reporter;
    this.#expiry = new Alarm(clock, () => this.#expire());
  }

  /** The cause of a persistent failure; null if the store is healthy. */
  get failure(): unknown {
    for (const { since, at, error } of this.#failing.values()) {
      const isPersistent = at - since >= PERSISTENT_MS || !error.retryable;
      if (isPersistent) return this.#unavailable ?? error;
    }
    return this.#unavailable;
  }

  reached(reach: StoreReach): void {
    if (reach.state === 'away') {
      if (reach.isReplaceable) this.#unavailable ??= reach.cause;
    } else {
      // Renewals work again. Clear the other failures, which came from the same outage.
      if (this.#unavailable !== null) this.#failing.clear();
      this.#unavailable = null;
    }
    this.#report();
  }

  /**
   * Reports that the store has lost commits. Many callers detect the same loss, so repeats are
   * suppressed.
   */
  rewound(): void {
    const now = this.#clock.now();
    if (now - this.#rewoundAt >= REMEMBERED_MS) this.#reporter.storeRewound(this.#store);
    this.#rewoundAt = now;
  }

  succeeded(operation: string, entity?: EntityName): void {
    if (entity && this.#stuck.size > 0) this.#stuck.delete(`${operation} ${idOf(entity)}`);
    if (this.#failing.size > 0 && this.#failing.delete(operation)) this.#report();
  }

  failed(operation: string, error: unknown, entity?: EntityName): void {
    if (!StoreError.is(error) || this.#isStopped) return;
    // Ignore two errors that say nothing about the store's health. `closed` means that this node
    // has closed its session. `refused` means that the store has rejected the values of one
    // statement, which the entity that sent it reports.
    if (error.reason === 'refused' || error.reason === 'closed') return;
    const at = this.#clock.now();
    const since = this.#failing.get(operation)?.since ?? at;
    this.#failing.set(operation, { since, at, error });
    this.#expiry.setWithin(REMEMBERED_MS);
    this.#report();
    if (this.#isReported) this.#stuck.clear();
    else if (entity) this.#watch(operation, idOf(entity), error, at);
  }

  stop(): void {
    this.#isStopped = true;
    this.#expiry.stop();
  }

  /**
   * Tracks the failures of one entity, and reports the entity if they persist. `#failing` would
   * miss them: it has one entry per operation, such as `write`, and any other entity's successful
   * write clears that entry.
   */
  #watch(operation: string, entity: string, error: StoreError, at: number): void {
    const name = `${operation} ${entity}`;
    if (this.#stuck.size >= MAX_STUCK && !this.#stuck.has(name)) return;
    const since = this.#stuck.get(name)?.since ?? at;
    const isStuck = at - since >= STUCK_MS;
    this.#stuck.set(name, { since: isStuck ? Number.POSITIVE_INFINITY : since, at, error });
    if (!isStuck) return;
    const what = `each ${operation} of this entity has failed for ${STUCK_MS / 1_000} s, while others succeed`;
    const advice = operation === 'write' ? '. An open transaction may hold one of its rows' : '';
    const cause = new Error(what + advice, { cause: error.cause });
    const reported = new StoreError(this.#store, error.reason, error.outcome, { cause });
    this.#reporter.entityTroubled(entity, reported);
  }

  #expire(): void {
    const now = this.#clock.now();
    for (const failures of [this.#failing, this.#stuck]) {
      for (const [name, { at }] of failures) {
        if (at + REMEMBERED_MS <= now) failures.delete(name);
        else this.#expiry.setWithin(at + REMEMBERED_MS - now);
      }
    }
    this.#report();
  }

  #report(): void {
    const { failure } = this;
    if (this.#isReported === (failure !== null) || this.#isStopped) return;
    this.#isReported = failure !== null;
    if (failure === null) this.#reporter.storeRecovered(this.#store);
    else this.#reporter.storeFailed(this.#store, failure);
  }
}

function idOf({ kind, key }: EntityName): string {
  return `${kind}/${key}`;
}
