import { StoreError } from '../../../errors/stores.ts';
import type { Clock } from '../../../ports.ts';
import type { EntityStore, StoreSession } from '../entity-store.ts';
import type { StoreAddress } from '../letters.ts';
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
   * Called before each statement leaves. A test returns how the statement is disturbed, or null.
   * `node` is the clock that the session was opened with.
   */
  readonly fate?: (statement: StatementName, cluster: string, node: Clock) => StatementFate | null;
  /**
   * False while the store and that node do not hear each other. Asked for each way of a statement.
   */
  readonly isReachable?: (node: Clock) => boolean;
  /**
   * The time of the store's own machine, for late statements. Without this clock a late statement
   * is lost when the clock of its node has stopped.
   */
  readonly clock?: Clock;
  /** The tables of a cluster. Tests watch them. */
  readonly createTables?: (() => MemoryTables) | undefined;
}

/** Entities in the memory of this process, for tests. Nodes and clusters may share the store. */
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
    const tables = this.#clusters.get(cluster) ?? createTables?.() ?? new MemoryTables();
    this.#clusters.set(cluster, tables);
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

  async *records(cluster: string, kind: string) {
    checkCluster(cluster);
    yield* this.#clusters.get(cluster)?.records(kind) ?? [];
  }

  async clustersWith(kind: string): Promise<readonly string[]> {
    const clusters = [...this.#clusters];
    return clusters.filter(([, tables]) => !tables.records(kind).next().done).map(([name]) => name);
  }

  /** The first time after the given one at which an entity has to run; null when there is none. */
  nextDue(after: number): number | null {
    const times = [...this.#clusters.values()].flatMap((tables) => tables.nextDue(after) ?? []);
    return times.length === 0 ? null : Math.min(...times);
  }

  /**
   * This store runs no SQL. The listener gets each statement that the handler of a feed has given
   * to `tx`, once, at its commit. Returns a function that ends this.
   */
  onCommit(listener: (statement: CommittedStatement) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Behaves like a restart: every statement under way ends without a reply. */
  restart(): void {
    for (const session of this.#sessions) session.disconnect();
  }
}
