/**
 * Tells when a store fails for long, whichever of its statements is hit, and when it works again.
 * Where only the statements of some entities keep failing, names those entities.
 */
import { StoreError } from '../../errors/stores.ts';
import type { Clock } from '../../ports.ts';
import type { StoreReach } from '../ownership/shard-host.ts';
import type { EntityName } from '../store/entity-store.ts';
import type { CallWatch } from '../store/measured.ts';
import { Alarm } from '../support/timers.ts';

/** A statement that fails for this time without a success is told. Shorter failures only delay. */
const LASTING_MS = 3_000;
/**
 * A failure counts for this time, unless the statement is tried again. A node that is not ready may
 * get no more asks, and would never learn that its writes work again.
 */
const REMEMBERED_MS = 30_000;
/** An entity whose statements fail for this time, in a store that works otherwise, is told. */
const STUCK_MS = 10_000;
/** So many entities are watched at once. More names would only flood the log. */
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
  /** By operation. */
  readonly #failing = new Map<string, Failing>();
  /** Failures by operation and entity. `since` is infinite after the report. */
  readonly #stuck = new Map<string, Failing>();
  readonly #forgetting: Alarm;
  /** Why renewals fail, once other nodes may take over. */
  #away: unknown = null;
  #rewoundAt = Number.NEGATIVE_INFINITY;
  #isTold = false;
  #isStopped = false;

  constructor(store: string, clock: Clock, reporter: Reporter) {
    this.#store = store;
    this.#clock = clock;
    this.#reporter = reporter;
    this.#forgetting = new Alarm(clock, () => this.#forget());
  }

  /** The cause of a failure that lasts; null while all is well. */
  get failure(): unknown {
    for (const { since, at, error } of this.#failing.values()) {
      const isLasting = at - since >= LASTING_MS || !error.retryable;
      if (isLasting) return this.#away ?? error;
    }
    return this.#away;
  }

  reached(reach: StoreReach): void {
    if (reach.state === 'away') {
      if (reach.isReplaceable) this.#away ??= reach.cause;
    } else {
      // The other statements have failed for the same reason.
      if (this.#away !== null) this.#failing.clear();
      this.#away = null;
    }
    this.#tell();
  }

  /** One loss of commits shows in many places, and is told once. */
  rewound(): void {
    const now = this.#clock.now();
    if (now - this.#rewoundAt >= REMEMBERED_MS) this.#reporter.storeRewound(this.#store);
    this.#rewoundAt = now;
  }

  succeeded(operation: string, entity?: EntityName): void {
    if (entity && this.#stuck.size > 0) this.#stuck.delete(`${operation} ${idOf(entity)}`);
    if (this.#failing.size > 0 && this.#failing.delete(operation)) this.#tell();
  }

  failed(operation: string, error: unknown, entity?: EntityName): void {
    if (!StoreError.is(error) || this.#isStopped) return;
    // A refusal is the trouble of one entity, and is told there.
    if (error.reason === 'refused' || error.reason === 'closed') return;
    const at = this.#clock.now();
    const since = this.#failing.get(operation)?.since ?? at;
    this.#failing.set(operation, { since, at, error });
    this.#forgetting.setWithin(REMEMBERED_MS);
    this.#tell();
    if (this.#isTold) this.#stuck.clear();
    else if (entity) this.#watch(operation, idOf(entity), error, at);
  }

  stop(): void {
    this.#isStopped = true;
    this.#forgetting.stop();
  }

  /**
   * Each success of another entity ends the failure of the operation, and would hide this entity.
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
    const told = new StoreError(this.#store, error.reason, error.outcome, { cause });
    this.#reporter.entityTroubled(entity, told);
  }

  #forget(): void {
    const now = this.#clock.now();
    for (const failures of [this.#failing, this.#stuck]) {
      for (const [name, { at }] of failures) {
        if (at + REMEMBERED_MS <= now) failures.delete(name);
        else this.#forgetting.setWithin(at + REMEMBERED_MS - now);
      }
    }
    this.#tell();
  }

  #tell(): void {
    const { failure } = this;
    if (this.#isTold === (failure !== null) || this.#isStopped) return;
    this.#isTold = failure !== null;
    if (failure === null) this.#reporter.storeRecovered(this.#store);
    else this.#reporter.storeFailed(this.#store, failure);
  }
}

function idOf({ kind, key }: EntityName): string {
  return `${kind}/${key}`;
}
