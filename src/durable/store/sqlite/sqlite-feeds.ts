/** The SQL and the transactions of feeds on SQLite. */
import { DURABLE } from '../../../limits/durable.ts';
import { FEEDS } from '../../../limits/transitions.ts';
import type { Clock } from '../../../ports.ts';
import {
  type FeedLag,
  type FeedTransaction,
  lagOfQueues,
  type WaitingEntry,
} from '../feed-session.ts';
import { isUnmoved } from '../move-marks.ts';
import type { Checkpoints } from './checkpoints.ts';
import type { Connection } from './connection.ts';
import { failure, failureOf, isBusy } from './failure.ts';
import { withNames } from './handler-sql.ts';
import type { Statements } from './statements.ts';

const OF_QUEUE = 'cluster = :cluster and kind = :queue';
const OF_ENTRY = `id = :id and ${OF_QUEUE} and key = :key`;
const BY_KEY = 'chartmesh_inbox indexed by chartmesh_inbox_key';

const LAG = `
select waiting, max(0, cast((julianday('now') - 2440587.5) * 86400000 as integer)
    - (select at from chartmesh_inbox where id = oldest)) as oldestMs, (
  select count(distinct key) from (
    select key from chartmesh_inbox indexed by chartmesh_inbox_poll
    where ${OF_QUEUE} and parked = 1 limit ${FEEDS.maxCounted})
) as heldUp
from (
  select count(*) as waiting, min(id) as oldest
  from (select id from ${BY_KEY} where ${OF_QUEUE} limit ${FEEDS.maxCounted}))`;

const FIRST_ENTRIES = `
select key, id, once as note from ${BY_KEY} where ${OF_QUEUE} and key = :key
order by id limit :limit`;

const AFTER = 'cluster = :cluster and kind = :kind and key > :after';

const LAST_OF_PAGE = `
select max(key) as last from (
  select key from chartmesh_entity where ${AFTER} order by key limit ${DURABLE.scanRecords})`;

const END_FEED = `
update chartmesh_entity
set tag = :tag, feeds = nullif(trim(replace('/' || feeds || '/', :name, '/'), '/'), '')
where ${AFTER} and key <= :last and instr('/' || feeds || '/', :name) > 0`;

const DROP_ENTRIES = `
delete from chartmesh_inbox
where id in (select id from ${BY_KEY} where ${OF_QUEUE} limit ${DURABLE.maxCleaned})`;

const TAKE = `
delete from chartmesh_inbox
where ${OF_ENTRY} and ${isUnmoved(':cluster', `substr(:queue, 1, instr(:queue, '/') - 1)`)}
returning body`;
const PARK = `update chartmesh_inbox set parked = 1, once = :note where ${OF_ENTRY}`;

export function feedLag(
  statements: Statements,
  kinds: readonly { readonly kind: string }[],
): readonly FeedLag[] {
  return lagOfQueues(kinds, (queue) => {
    const [row] = statements.all<Omit<FeedLag, 'kind' | 'feed'>>(LAG, { queue });
    return row ?? { waiting: 0, oldestMs: 0, heldUp: 0 };
  });
}

export function firstSteps(
  statements: Statements,
  queue: string,
  keys: readonly string[],
  limit: number,
): readonly WaitingEntry[] {
  return keys.flatMap((key) => statements.all<WaitingEntry>(FIRST_ENTRIES, { queue, key, limit }));
}

export function endFeed(
  statements: Statements,
  { kind, feed, after, tag }: { kind: string; feed: string; after: string; tag: number },
): string | null {
  const [page] = statements.all<{ last: string | null }>(LAST_OF_PAGE, { kind, after });
  const last = page?.last ?? null;
  if (last !== null) statements.run(END_FEED, { kind, after, last, tag, name: `/${feed}/` });
  return last;
}

export function dropSteps(statements: Statements, queue: string): number {
  return statements.run(DROP_ENTRIES, { queue });
}

export interface FeedFile {
  readonly connection: Connection;
  readonly checkpoints: Checkpoints;
  readonly cluster: string;
  readonly clock: Clock;
  /** Checks that the open database file has not been deleted or replaced. @throws StoreError */
  check(): void;
  /** Resolves when all commits so far are flushed to disk. */
  sync(): Promise<void>;
}

/**
 * Runs the feed transactions of a session one at a time. A feed transaction holds the write lock of
 * the whole file, and so blocks lease renewals. Two rules leave time for those, however slow the
 * feed handlers are:
 * - After a transaction, the next one waits for as long as that transaction took.
 * - If the file is locked, a feed transaction retries less often than other writers do.
 *
 * The transactions use their own connection, because the store's main connection may be shared with
 * the application. While a feed transaction awaits a handler, the application's statements would
 * become part of it, and could be rolled back with it.
 */
export class FeedScheduler {
  readonly #file: FeedFile;
  #second: Connection | null = null;
  #last: Promise<void> = Promise.resolve();
  #idleUntil = 0;
  #isClosed = false;

  constructor(file: FeedFile) {
    this.#file = file;
  }

  /**
   * Starts a feed transaction, once the previous one has ended and the file is free.
   *
   * @throws StoreError
   */
  async begin(queue: string): Promise<FeedTransaction> {
    const { clock } = this.#file;
    const before = this.#last;
    const { promise, resolve: release } = Promise.withResolvers<void>();
    this.#last = promise;
    await before;
    try {
      const connection = await this.#lock();
      const lockedAt = clock.now();
      return new SqliteFeedTransaction({ ...this.#file, connection }, queue, () => {
        this.#idleUntil = 2 * clock.now() - lockedAt;
        release();
      });
    } catch (error) {
      release();
      throw failureOf(error, 'undone');
    }
  }

  /** Waits for the open feed transaction, then closes the connection that was opened for feeds. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#last;
    if (this.#second !== this.#file.connection) this.#second?.close();
  }

  async #lock(): Promise<Connection> {
    const { clock, connection, checkpoints, check } = this.#file;
    const until = clock.now() + DURABLE.slowStatementMs;
    let delayMs = Math.min(this.#idleUntil - clock.now(), DURABLE.statementTimeoutMs);
    for (; ; delayMs = FEEDS.sqliteGiveWayMs) {
      await new Promise<void>((resolve) => void clock.setTimeout(resolve, delayMs));
      if (this.#isClosed) throw failure('closed', 'undone');
      try {
        check();
        this.#second ??= checkpoints.configure(connection.second());
        this.#second.begin('begin immediate');
        return this.#second;
      } catch (error) {
        if (!isBusy(error)) throw error;
        if (clock.now() >= until) throw failure('timeout', 'undone', error);
      }
    }
  }
}

class SqliteFeedTransaction implements FeedTransaction {
  readonly #file: FeedFile;
  readonly #names: { readonly cluster: string; readonly queue: string };
  /** Lets the next feed transaction start. Null once this transaction has ended. */
  #onUnlock: (() => void) | null;
  #hasSavepoint = false;

  constructor(file: FeedFile, queue: string, onUnlock: () => void) {
    this.#file = file;
    this.#names = { cluster: file.cluster, queue };
    this.#onUnlock = onUnlock;
  }

  async take({ id, key }: WaitingEntry): Promise<Uint8Array | null> {
    return this.#run((connection) => {
      if (this.#hasSavepoint) connection.exec('release chartmesh_step');
      connection.exec('savepoint chartmesh_step');
      this.#hasSavepoint = true;
      const [row] = connection.all<{ body: Uint8Array | null }>(TAKE, { ...this.#names, id, key });
      return row === undefined ? null : (row.body ?? new Uint8Array());
    });
  }

  async query(given: string, list: unknown[] = []): ReturnType<FeedTransaction['query']> {
    const { text, values } = withNames(given, list);
    return { rows: [...this.#file.connection.rowsOrNone<Record<string, unknown>>(text, values)] };
  }

  async putBack({ id, key }: WaitingEntry, note: string): Promise<void> {
    this.#run((connection) => {
      connection.exec('rollback to chartmesh_step');
      connection.run(PARK, { ...this.#names, id, key, note });
    });
  }

  async commit(): Promise<void> {
    this.#run((connection) => connection.exec('commit'));
    this.#file.checkpoints.runIfDue();
    this.#end();
    await this.#file.sync();
  }

  async abandon(): Promise<void> {
    if (this.#onUnlock === null) return;
    try {
      this.#file.connection.exec('rollback');
    } catch {
      // After some errors, SQLite has already rolled back the transaction.
    }
    this.#end();
  }

  #end(): void {
    this.#onUnlock?.();
    this.#onUnlock = null;
  }

  #run<Result>(work: (connection: Connection) => Result): Result {
    try {
      return work(this.#file.connection);
    } catch (error) {
      throw failureOf(error, 'undone');
    }
  }
}
