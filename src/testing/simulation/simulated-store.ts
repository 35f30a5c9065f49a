import { schedulesIn } from '../../durable/retention/remembered.ts';
import type {
  EntityStore,
  SimulationHooks,
  StoreSession,
} from '../../durable/store/entity-store.ts';
import type { CommittedStatement } from '../../durable/store/memory/memory-feeds.ts';
import type { StatementFate } from '../../durable/store/memory/memory-session.ts';
import { MemoryStore } from '../../durable/store/memory/memory-store.ts';
import { MemoryTables } from '../../durable/store/memory/memory-tables.ts';
import type { Receiver } from '../../durable/store/memory/user-transaction.ts';
import type { StoredLease } from '../../durable/store/retention-session.ts';
import type { Transaction } from '../../durable/store/transaction.ts';
import { DURABLE } from '../../limits/durable.ts';
import type { Clock } from '../../ports.ts';
import type { TestClock } from '../clock/clock.ts';
import { NodeClock } from '../clock/node-clock.ts';
import type { SeededRandom } from '../clock/random.ts';
import { RESTART, STORE_CONDITIONS } from '../clock/simulation-schema.ts';
import type { NodeNames } from './simulated-node.ts';
import type { SimulationRecord } from './simulation-record.ts';

/** Network conditions between the nodes and the store. */
export interface StoreConditions {
  /** Latency of each request and each reply in ms, drawn uniformly. Default: 0.5 to 1. */
  readonly latencyMs?: { readonly min: number; readonly max: number };
  /** Chance of a lost request, from 0 to 1. Default 0. */
  readonly lostRequests?: number;
  /** The chance that a request reaches the store only after its node has given up. Default 0. */
  readonly lateRequests?: number;
  /** Chance of a lost reply, after the store has carried out the request. Default 0. */
  readonly lostReplies?: number;
}

export interface RestartOptions {
  /** How long the server is down and refuses all connections, in ms. Default 0. */
  readonly downMs?: number;
}

const LATENCY_MS = { min: 0.5, max: 1 };
/** A late request reaches the store at most this long after its node has given up on it. */
const MAX_LATE_MS = 1_000;
/** Enough for a thawed node to read the retention, and for its sweep to begin deleting. */
const SWEEP_MS = 20_000;

export interface StoreEnvironment {
  readonly clock: TestClock;
  readonly random: SeededRandom;
  readonly record: Pick<SimulationRecord, 'check' | 'note'>;
  /**
   * Validates node names, and returns them as a list. For undefined, it returns the names of all
   * nodes.
   */
  namesOf(names: NodeNames | undefined): readonly string[];
}

/**
 * The store of a simulation, for the option `store` of `entities`. It outlives all nodes and runs
 * on the virtual clock. Methods that take node names affect all nodes by default.
 */
export class SimulatedStore implements EntityStore {
  readonly name = 'memory';
  /** Hooks through which entities interact with the simulation. */
  readonly simulation: SimulationHooks;
  /** For each entity that is running code, the date of its next delay. */
  readonly #planned = new Map<string, number>();
  readonly #environment: StoreEnvironment;
  readonly #original: StoreConditions;
  readonly #store: MemoryStore;
  readonly #conditions = new Map<string, StoreConditions>();
  readonly #cut = new Set<string>();
  /** Nodes whose next write gets no reply. */
  readonly #losesNextReply = new Set<string>();
  /** When the grace periods of shorter retentions end, in milliseconds since 1970. */
  readonly #graceEnds = new Set<number>();
  #tables: MemoryTables | undefined;
  #downUntilMs = 0;
  #lastWriteAtMs = 0;

  /** Tests of single statements pass `createTables` to supply the store's tables. */
  constructor(
    environment: StoreEnvironment,
    original: StoreConditions = {},
    createTables = () => new MemoryTables('simulated'),
  ) {
    this.#environment = environment;
    this.#original = original;
    this.simulation = {
      clock: environment.clock,
      random: environment.random,
      planned: (entity, at) =>
        void (at === null ? this.#planned.delete(entity) : this.#planned.set(entity, at)),
    };
    this.#store = new MemoryStore({
      clock: environment.clock,
      createTables: () => {
        this.#tables = createTables();
        return this.#tables;
      },
      isReachable: (node) => !this.#cut.has(nameOf(node)),
      fate: (statement, _cluster, node) => {
        const fate = this.#fateFor(nameOf(node));
        if (statement !== 'write') return fate;
        this.#lastWriteAtMs = environment.clock.now();
        return this.#losesNextReply.delete(nameOf(node)) ? { ...fate, lost: 'reply' } : fate;
      },
    });
  }

  /** Called by `entities`. */
  open(cluster: string, clock: Clock): Promise<StoreSession> {
    return this.#store.open(cluster, clock);
  }

  /** Called by `post`. */
  addressOf(cluster: string): ReturnType<MemoryStore['addressOf']> {
    return this.#store.addressOf(cluster);
  }

  /** Called by `check` and `migrateAll`. */
  records(
    cluster: string,
    kind: string,
    clock?: unknown,
    skipsFinished?: boolean,
  ): ReturnType<MemoryStore['records']> {
    return this.#store.records(cluster, kind, clock, skipsFinished);
  }

  /** Called by `check` and `migrateAll`. */
  clustersWith(kind: string): Promise<readonly string[]> {
    return this.#store.clustersWith(kind);
  }

  /** @internal */
  retentionOf(cluster: string, kind: string): Promise<string | null> {
    return this.#store.retentionOf(cluster, kind);
  }

  /** @internal */
  leasesOf(cluster: string): Promise<readonly StoredLease[]> {
    return this.#store.leasesOf(cluster);
  }

  /**
   * Opens an application's transaction, for the option `tx`. As in PostgreSQL, its rows get their
   * ids at once, and appear at the commit. It needs exactly one cluster that has opened this store.
   *
   * @internal
   */
  begin(): { readonly tx: Transaction; commit(): void } {
    const [tables, commits] = [this.#tables as MemoryTables, [] as (() => void)[]];
    const { clock } = this.#environment;
    const post: Receiver['post'] = (row) =>
      commits.push(tables.postUncommitted(row, clock.wallNow()));
    return {
      tx: { query: async () => ({ rows: [{ id: tables.id, post }] }) },
      commit: () => {
        for (const commit of commits.splice(0)) commit();
      },
    };
  }

  /**
   * Observes the SQL of feed handlers, which this store does not execute. The listener receives
   * each statement passed to `tx` once, on commit. Returns a function that removes the listener.
   */
  onCommit(listener: (statement: CommittedStatement) => void): () => void {
    return this.#store.onCommit(listener);
  }

  /**
   * Makes the store slow, or loses requests or replies. Values that you omit are taken from the
   * simulation's option `store`.
   */
  degrade(conditions: StoreConditions, names?: NodeNames): void {
    const { record, namesOf } = this.#environment;
    record.check('the conditions', STORE_CONDITIONS, conditions);
    const affected = namesOf(names);
    record.note('store', `degrade ${affected} ${JSON.stringify(conditions)}`);
    for (const name of affected) this.#conditions.set(name, conditions);
  }

  /** Partitions nodes from the store: all requests and replies are lost until `heal`. */
  cut(names?: NodeNames): void {
    const affected = this.#environment.namesOf(names);
    this.#environment.record.note('store', `cut ${affected}`);
    for (const name of affected) this.#cut.add(name);
  }

  heal(names?: NodeNames): void {
    const affected = this.#environment.namesOf(names);
    this.#environment.record.note('store', `heal ${affected}`);
    for (const name of affected) this.#cut.delete(name);
  }

  /** On each of these nodes, the next entity write is committed but its reply is lost. */
  loseReply(names?: NodeNames): void {
    const affected = this.#environment.namesOf(names);
    this.#environment.record.note('store', `loseReply ${affected}`);
    for (const name of affected) this.#losesNextReply.add(name);
  }

  /** Restarts the server. Running statements get no reply, and may or may not take effect. */
  restart(options: RestartOptions = {}): void {
    const { clock, record } = this.#environment;
    record.check('the options', RESTART, options);
    const { downMs = 0 } = options;
    record.note('store', `restart ${downMs}`);
    this.#downUntilMs = clock.now() + downMs;
    this.#store.restart();
  }

  /** Ends all faults. `Simulation.restore` does so, too. */
  restore(): void {
    this.#conditions.clear();
    this.#cut.clear();
    this.#losesNextReply.clear();
    this.#downUntilMs = 0;
  }

  /** When the last write was sent. Used by `Simulation.skip`. */
  get lastWriteAtMs(): number {
    return this.#lastWriteAtMs;
  }

  /**
   * The time until an entity next has work due, by whichever of the nodes' wall clocks (`dates`)
   * reaches it first. Work that became due in the last `graceMs` counts, since it may not have
   * started. Used by `Simulation.skip`.
   */
  idleMs(dates: readonly number[], graceMs = 0): number {
    const after = Math.min(...dates) - graceMs;
    let due = this.#store.nextDue(after) ?? Number.POSITIVE_INFINITY;
    for (const at of this.#planned.values()) if (at > after) due = Math.min(due, at);
    return due - Math.max(...dates);
  }

  /**
   * How long until the nodes must be awake to delete data that has no deadline, in a skip that ends
   * after `leftMs`. They search for such data when a grace period ends, and before the skip ends.
   *
   * @internal
   */
  untilSweepMs(leftMs: number): number {
    const now = this.#environment.clock.wallNow();
    const kinds = this.#store.changedRetentions().flatMap((body) => schedulesIn(body) ?? []);
    // Remember the end of each grace period here, because a node removes it from the store when it
    // ends, before the sweep that deletes the data.
    for (const { shortening } of kinds.flatMap(({ entities, history }) => [entities, history])) {
      if (shortening) this.#graceEnds.add(shortening.until);
    }
    for (const end of this.#graceEnds) if (end + SWEEP_MS <= now) this.#graceEnds.delete(end);
    const doesExpire = kinds.some(({ entities }) => entities.keepMs !== null);
    return Math.min(Math.min(...this.#graceEnds) - now, doesExpire ? leftMs - SWEEP_MS : leftMs);
  }

  #fateFor(name: string): StatementFate {
    const { clock, random } = this.#environment;
    if (clock.now() < this.#downUntilMs) return { lost: 'refused' };
    const conditions = { ...this.#original, ...this.#conditions.get(name) };
    const { latencyMs: { min, max } = LATENCY_MS } = conditions;
    const { lostRequests = 0, lateRequests = 0, lostReplies = 0 } = conditions;
    const latencyMs = () => min + random.float() * (max - min);
    const times = { delayMs: latencyMs(), replyMs: latencyMs() };
    if (random.float() < lostRequests) return { ...times, lost: 'request' };
    if (random.float() < lateRequests) {
      return { delayMs: DURABLE.statementTimeoutMs + random.float() * MAX_LATE_MS, lost: 'reply' };
    }
    if (random.float() < lostReplies) return { ...times, lost: 'reply' };
    return times;
  }
}

/**
 * The name of the node that owns this clock. Clocks from outside the simulation have none, so `cut`
 * and `degrade` do not affect their nodes.
 */
function nameOf(clock: Clock): string {
  return clock instanceof NodeClock ? clock.name : '';
}
