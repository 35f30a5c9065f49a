import { StoreError } from '../../../errors/stores.ts';
import type { Clock } from '../../../ports.ts';
import type { EntityStore, StoreSession } from '../entity-store.ts';
import type { StoreAddress } from '../letters.ts';
import type { StoredLease } from '../retention-session.ts';
import { checkCluster } from '../storable.ts';
import type { CommittedStatement } from './memory-feeds.ts';
import {
  type MemoryServer,
  MemorySession,
  type StatementFate,
  type StatementName,
} from './memory-session.ts';
import { MemoryTables } from './memory-tables.ts';

export interface MemoryStoreOptions {
  /**
   * Injects faults in tests. Called before each statement is sent, it returns the fault, or null
   * for none. `node` is the clock that the session was opened with, which identifies the node.
   */
  readonly fate?: (statement: StatementName, cluster: string, node: Clock) => StatementFate | null;
  /** Returns false to partition the node from the store. Called for each request and each reply. */
  readonly isReachable?: (node: Clock) => boolean;
  /**
   * The clock of the simulated database server, which runs delayed statements. By default they run
   * on the clock of the node that sent them. That clock stops if the node crashes, so the statement
   * would never run.
   */
  readonly clock?: Clock;
  /** Replaces the factory for a cluster's tables, so that tests can observe their statements. */
  readonly createTables?: (() => MemoryTables) | undefined;
}

/**
 * Keeps entities in this process's memory, for tests. Nodes and clusters may share one store.
 *
 * The store keeps its entities when a cluster stops, so a test can try a restart or a deploy.
 */
export function memoryStore(options: MemoryStoreOptions = {}): MemoryStore {
  return new MemoryStore(options);
}

export class MemoryStore implements EntityStore {
  readonly name = 'memory';
  readonly #options: MemoryStoreOptions;
  readonly #clusters = new Map<string, MemoryTables>();
  readonly #sessions = new Set<MemorySession>();
  readonly #listeners = new Set<(statement: CommittedStatement) => void>();

  constructor(options: MemoryStoreOptions) {
    this.#options = options;
  }

  async open(cluster: string, clock: Clock): Promise<StoreSession> {
    checkCluster(cluster);
    const { fate, isReachable = () => true, clock: own = null, createTables } = this.#options;
    if (fate?.('open', cluster, clock)?.lost || !isReachable(clock)) {
      throw new StoreError(this.name, 'unreachable', 'undone');
    }
    const tables = this.#clusters.getOrInsertComputed(
      cluster,
      () => createTables?.() ?? new MemoryTables(),
    );
    const server: MemoryServer = {
      clock: own,
      listeners: this.#listeners,
      fateOf: (statement) => fate?.(statement, cluster, clock) ?? null,
      isReachable: () => isReachable(clock),
      closed: (session) => this.#sessions.delete(session),
    };
    const session = new MemorySession(tables, clock, server);
    this.#sessions.add(session);
    return session;
  }

  addressOf(cluster: string): StoreAddress | null {
    const id = this.#clusters.get(cluster)?.id;
    return id === undefined ? null : { store: this.name, id, database: '', schema: '' };
  }

  async *records(cluster: string, kind: string, _clock?: unknown, skipsFinished = false) {
    checkCluster(cluster);
    yield* this.#clusters.get(cluster)?.records(kind, skipsFinished) ?? [];
  }

  async clustersWith(kind: string): Promise<readonly string[]> {
    const clusters = [...this.#clusters];
    return clusters.filter(([, tables]) => !tables.records(kind).next().done).map(([name]) => name);
  }

  /** @internal */
  async retentionOf(cluster: string, kind: string): Promise<string | null> {
    return this.#clusters.get(cluster)?.readRetention([kind]).rows[0]?.body ?? null;
  }

  /** @internal */
  async leasesOf(cluster: string): Promise<readonly StoredLease[]> {
    return this.#clusters.get(cluster)?.readRetention([]).leases ?? [];
  }

  /**
   * The bodies of the retention rows that have changed since their first write.
   *
   * @internal
   */
  changedRetentions(): readonly string[] {
    return [...this.#clusters.values()].flatMap((tables) => tables.changedRetentions());
  }

  /** The earliest time after `after` at which an entity is due; null if there is none. */
  nextDue(after: number): number | null {
    const times = [...this.#clusters.values()].flatMap((tables) => tables.nextDue(after) ?? []);
    return times.length === 0 ? null : Math.min(...times);
  }

  /**
   * Observes the SQL of feed handlers, which this store does not execute. At each commit, the
   * listener is called once for each statement that a handler passed to `tx`. Returns a function
   * that unsubscribes.
   */
  onCommit(listener: (statement: CommittedStatement) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Simulates a database restart: every statement in flight fails with an unknown outcome. */
  restart(): void {
    for (const session of this.#sessions) session.disconnect();
    for (const { mailboxes } of this.#clusters.values()) mailboxes.clear();
  }
}
