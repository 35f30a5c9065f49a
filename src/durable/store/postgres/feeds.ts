/** The SQL and the transactions of feeds on PostgreSQL. In each statement, `$1` is the cluster. */
import { StoreError } from '../../../errors/stores.ts';
import { DURABLE } from '../../../limits/durable.ts';
import { FEEDS } from '../../../limits/transitions.ts';
import {
  type FeedLag,
  type FeedTransaction,
  feedOfQueue,
  type WaitingEntry,
} from '../feed-session.ts';
import { isUnmoved } from '../move-marks.ts';
import type { PlainQuery } from './client.ts';
import type { CheckedOutConnection } from './connections.ts';
import { failure, failureOf, stateOf } from './failure.ts';
import { NOW, WAITING_KINDS } from './sql.ts';
import { DURABLE_COMMIT, type Row } from './statement.ts';

export const LAG = `
select q.kind, entries.waiting, ${NOW}
    - (select at from chartmesh_inbox where id = entries.oldest), held.keys
from (
  select distinct kind from (${WAITING_KINDS}) k
  where strpos(kind, '/') > 0 and strpos(kind, '//') = 0
) q
cross join lateral (
  select count(*) waiting, min(id) oldest from (
    select id from chartmesh_inbox where key <> '' and cluster = $1 and kind = q.kind
    order by key, id limit ${FEEDS.maxCounted}
  ) i
) entries
cross join lateral (
  select count(*) keys from (select distinct shard, key from (
    select shard, key from chartmesh_inbox
    where shard >= -1 and cluster = $1 and kind = q.kind and parked = true
    order by shard, key limit ${FEEDS.maxCounted}
  ) i) k
) held`;

export function lagIn([queue, waiting, oldestMs, heldUp]: Row): readonly FeedLag[] {
  const names = feedOfQueue(queue ?? '');
  if (names === null) return [];
  const age = Math.max(0, Number(oldestMs));
  return [{ ...names, waiting: Number(waiting), oldestMs: age, heldUp: Number(heldUp) }];
}

export const FIRST_ENTRIES = `
select k.key, i.id, i.once from unnest($3::text[]) with ordinality k (key, n) cross join lateral (
  select id, once from chartmesh_inbox
  where key <> '' and cluster = $1 and kind = $2 and key between k.key and k.key
  order by key, id limit $4::integer
) i order by k.n, i.id`;

/**
 * Stops one page of entities from writing to the feed $3, by removing that name from their column
 * `feeds`. $4 is the last key of the previous page, and $5 the rows' new compare-and-swap tag.
 *
 * Normally the statement returns the last key of this page. But the update finds rows by `ctid`, so
 * it misses a row that another transaction updates meanwhile. The statement then returns $4, so
 * that the caller repeats the page.
 */
export const END_FEED = `
with page as (
  select ctid place, key, $3::text = any (string_to_array(feeds, '/')) is_fed from chartmesh_entity
  where cluster = $1 and kind = $2 and key > $4 order by key limit ${DURABLE.scanRecords}
), ended as (
  update chartmesh_entity set tag = $5::bigint,
    feeds = nullif(array_to_string(array_remove(string_to_array(feeds, '/'), $3), '/'), '')
  where ctid = any (array(select place from page where is_fed)) returning 1
)
select case when count(*) filter (where is_fed) = (select count(*) from ended) then max(key) else $4 end
from page`;

/**
 * Deletes queued transitions of a feed. It skips rows that a handler has locked, so that it never
 * waits. If that handler succeeds, its transaction deletes the row. Otherwise a later run of this
 * statement does.
 */
export const DROP_ENTRIES = `
with dropped as (
  delete from chartmesh_inbox where id = any (array(
    select id from chartmesh_inbox where key <> '' and cluster = $1 and kind = $2
    order by key, id limit ${DURABLE.maxCleaned} for update skip locked
  )) returning 1
)
select count(*) from dropped`;

/** Query options that return columns as strings, bypassing the application's `pg` type parsers. */
export const AS_STRINGS = {
  rowMode: 'array',
  types: { getTypeParser: () => (text: string) => text },
};

const LOCK_TIMEOUT = '55P03';

const IS_SMALL = `octet_length(body) <= ${FEEDS.maxPrefetchedBytes}`;

export interface FeedTarget {
  readonly cluster: string;
  readonly queue: string;
  /**
   * The schema-qualified name of the inbox table. The `search_path` is left unchanged, because the
   * handler needs it to find the application's tables.
   */
  readonly table: string;
}

/**
 * The transaction in which a feed handler processes one or more transitions. Their inbox rows are
 * locked and deleted in batches. Each transition whose handler runs SQL gets a savepoint, so that a
 * failure rolls back only that transition. All settings are transaction-local, as PgBouncer
 * requires.
 *
 * The row locks that the handler takes for one transition are held until the commit. If it waits
 * for a lock during a later transition, those earlier locks can cause a deadlock with another
 * transaction. For this reason, every transition after the first gets a short lock timeout.
 */
export class PostgresFeedTransaction implements FeedTransaction {
  readonly #connection: CheckedOutConnection;
  readonly #target: FeedTarget;
  readonly #limitMs: number;
  /** Whether the open savepoint belongs to the current transition or to a previous one. */
  #savepoint: 'none' | 'current' | 'previous' = 'none';
  /**
   * The bodies of the inbox rows that `#lock` has locked and read, by id. Null marks a row whose
   * body `take` has already returned, or a row that `#lock` requested but the query did not return.
   */
  readonly #bodies = new Map<number, Uint8Array | null>();
  /** The ids of the inbox rows that `take` has returned and that are yet to be deleted. */
  readonly #toDelete = new Set<number>();
  /** The number of transitions that `take` has returned in this transaction. */
  #taken = 0;
  /** True if all transitions of this transaction go to one call of the handler. */
  #isBatch = false;
  hasConflict = false;

  private constructor(connection: CheckedOutConnection, target: FeedTarget, limitMs: number) {
    this.#connection = connection;
    this.#target = target;
    this.#limitMs = limitMs;
  }

  /**
   * Begins a transaction on the connection, with timeouts derived from `limitMs`.
   *
   * @throws StoreError
   */
  static async begin(
    connection: CheckedOutConnection,
    target: FeedTarget,
    limitMs: number,
  ): Promise<FeedTransaction> {
    const transaction = new PostgresFeedTransaction(connection, target, limitMs);
    await transaction.#run(`begin isolation level read committed;
      set local statement_timeout = ${Math.ceil(limitMs)};
      ${lockTimeout(limitMs * FEEDS.lockShare)}
      set local idle_in_transaction_session_timeout = ${Math.ceil(limitMs + FEEDS.graceMs)}`);
    return transaction;
  }

  async tryLockFeed(): Promise<boolean> {
    const name = literal(JSON.stringify(Object.values(this.#target)));
    const [[isLocked] = []] = await this.#run(
      `select pg_try_advisory_xact_lock(hashtextextended(${name}, 0))`,
    );
    return isLocked === 't';
  }

  async lockBatch(entries: readonly WaitingEntry[]): Promise<ReadonlySet<number>> {
    this.#isBatch = true;
    // A large body is left out here, and `take` reads it if the batch still has room.
    const rows = await this.#lockRows(entries, `case when ${IS_SMALL} then body end`, 'true');
    for (const [id, body] of rows) if (body.length > 0) this.#bodies.set(id, body);
    return new Set(rows.map(([id]) => id));
  }

  /**
   * Locks the transition's inbox row and returns its body. Returns null if the row is gone, or if
   * another consumer has locked it. The caller must then skip the entity's later transitions, or
   * they would be handled out of order.
   */
  async take(
    entry: WaitingEntry,
    following: readonly WaitingEntry[] = [],
  ): Promise<Uint8Array | null> {
    if (this.#savepoint === 'current') this.#savepoint = 'previous';
    if (!this.#bodies.get(entry.id)) await this.#lock(entry, following);
    const body = this.#bodies.get(entry.id);
    if (!body) return null;
    this.#bodies.set(entry.id, null);
    this.#toDelete.add(entry.id);
    this.#taken += 1;
    return body;
  }

  /**
   * Locks and reads the inbox row of the transition `entry`. To save round trips, it also locks and
   * reads the small rows among the `following` transitions. Other consumers cannot take those rows
   * meanwhile. So that a slow handler blocks only a few, the number of prefetched rows starts at
   * zero, and grows with each transition that this transaction has taken.
   */
  async #lock(entry: WaitingEntry, following: readonly WaitingEntry[]): Promise<void> {
    const prefetched = following
      .slice(0, this.#taken * FEEDS.prefetchFactor)
      .filter(({ id }) => !this.#bodies.has(id));
    const entries = [entry, ...prefetched];
    const rows = await this.#lockRows(entries, 'body', `id = ${entry.id} or ${IS_SMALL}`);
    for (const { id } of entries) this.#bodies.set(id, null);
    for (const [id, body] of rows) this.#bodies.set(id, body);
  }

  /**
   * Locks the inbox rows of `entries` that meet the SQL `condition`, unless another transaction has
   * locked them. Returns the id of each, and the value of the SQL expression `bytes`.
   *
   * A row must match in cluster, queue and key as well as in id, because ids are reused after a
   * database restore. The entries of a kind that is being moved are left to its new database.
   */
  async #lockRows(entries: readonly WaitingEntry[], bytes: string, condition: string) {
    const { cluster, queue, table } = this.#target;
    const keysById = JSON.stringify(Object.fromEntries(entries.map(({ id, key }) => [id, key])));
    // As subqueries, the names are decoded once, and not for each row.
    const names = [cluster, queue].map((name) => `(select ${literal(name)})`);
    const kind = literal(feedOfQueue(queue)?.kind ?? queue);
    const isHere = isUnmoved(literal(cluster), kind, table.replace(/inbox$/, 'history'));
    // Inline the values, because a query with parameters cannot hold several statements, and each
    // would need its own round trip. The `is true` keeps the planner from using an index for the
    // comparison of cluster, kind and key, so it finds each row by its primary key `id`.
    const rows = await this.#run(`${this.#releaseSql()}
      select i.id, encode(coalesce(i.body, ''), 'base64')
      from json_each_text(${literal(keysById)}::json) wanted (id, key) cross join lateral (
        select id, ${bytes} body from ${table} where id = wanted.id::bigint and (
          (cluster, kind, key) = (${names}, wanted.key)
          and (${condition})
        ) is true for update skip locked
      ) i where ${isHere}`);
    return rows.map(([id, body]) => [Number(id), Buffer.from(body ?? '', 'base64')] as const);
  }

  /** True during the transaction's first call of the handler, when no earlier call holds locks. */
  get #isFirstCall(): boolean {
    return this.#isBatch || this.#taken <= 1;
  }

  /**
   * Sets the savepoint of the current transition, before its handler's first statement.
   *
   * For the transaction's first transition, or for a batch, it also deletes the inbox rows, because
   * the handler's SQL may give up the privilege to do so, as with `set local role`. The rows of
   * later transitions are deleted just before the commit. If that delete fails, each transition is
   * retried in a transaction of its own, so that its row is deleted here.
   */
  async #setSavepoint(): Promise<void> {
    const isFirst = this.#isFirstCall;
    const timeout = isFirst ? '' : lockTimeout(FEEDS.conflictMs);
    const text = `${this.#releaseSql()} ${timeout} savepoint chartmesh_step;`;
    await (isFirst && this.#toDelete.size > 0 ? this.#deleteTaken(text) : this.#run(text));
    this.#savepoint = 'current';
  }

  /** Returns the SQL that releases the open savepoint, if there is one. The caller must run it. */
  #releaseSql(): string {
    const isOpen = this.#savepoint !== 'none';
    this.#savepoint = 'none';
    return isOpen ? 'release savepoint chartmesh_step;' : '';
  }

  /**
   * Runs the SQL in `before`, and deletes the inbox rows in `#toDelete`. It throws unless all of
   * them were deleted: row-level security can hide a row from `delete` without an error, and that
   * transition would then be delivered again.
   */
  async #deleteTaken(before: string): Promise<void> {
    const ids = [...this.#toDelete];
    this.#toDelete.clear();
    const deleted = await this.#run(
      `${before} delete from ${this.#target.table} where id in (${ids}) returning id`,
    );
    if (deleted.length === ids.length) return;
    this.#connection.release(false);
    throw failure('permission', 'undone', 'the current role cannot delete rows of chartmesh_inbox');
  }

  /**
   * Runs a query of the feed handler. It uses the extended query protocol, which allows only one
   * statement per query, so that the handler cannot append a `commit` after a semicolon.
   */
  async query(
    text: string,
    values?: unknown[],
    options?: object,
  ): ReturnType<FeedTransaction['query']> {
    const query = { ...options, text, values, queryMode: 'extended' };
    if (this.#savepoint !== 'current') await this.#setSavepoint();
    try {
      const result = await this.#connection.query(query, this.#limitMs + FEEDS.graceMs);
      if (!Array.isArray(result)) return result;
    } catch (error) {
      this.hasConflict ||= !this.#isFirstCall && stateOf(error) === LOCK_TIMEOUT;
      throw error;
    }
    throw new TypeError('tx.query() takes one statement at a time');
  }

  async putBack({ id }: WaitingEntry, note: string): Promise<void> {
    const { table } = this.#target;
    const rollback = this.#savepoint === 'current' ? 'rollback to savepoint chartmesh_step;' : '';
    this.#toDelete.delete(id);
    await this.#run(`${rollback} ${this.#releaseSql()}
      update ${table} set parked = true, once = ${literal(note)} where id = ${id}`);
  }

  /**
   * Commits, and waits for the disk. A `select` just before the `commit` turns `synchronous_commit`
   * on, in case the server's configuration or the handler has turned it off. That `select` also
   * fails if the transaction was aborted, whereas `commit` alone would roll back silently.
   */
  async commit(): Promise<void> {
    // `#setSavepoint` may have shortened the lock timeout. Restore it, because deferred constraints
    // may have to wait for locks during the commit.
    const timeout = lockTimeout(this.#limitMs * FEEDS.lockShare);
    if (this.#toDelete.size > 0) await this.#deleteTaken(this.#releaseSql());
    await this.#run(`${timeout} select ${DURABLE_COMMIT}; commit`, this.#limitMs + FEEDS.graceMs);
    this.#connection.release(true);
  }

  async abandon(): Promise<void> {
    await this.#run('rollback').then(
      () => this.#connection.release(true),
      () => {},
    );
  }

  /**
   * Runs SQL and returns the rows of its last statement. A failure closes the connection, which
   * rolls back the transaction.
   */
  async #run(text: string, limitMs: number = DURABLE.slowStatementMs): Promise<readonly Row[]> {
    try {
      const query: PlainQuery = { text, ...AS_STRINGS };
      const last = [await this.#connection.query(query, limitMs)].flat().at(-1);
      return last?.rows.map((row) => Object.values(row).map(String)) ?? [];
    } catch (error) {
      this.#connection.release(false);
      throw StoreError.is(error) ? error : failureOf(error);
    }
  }
}

function lockTimeout(ms: number): string {
  return `set local lock_timeout = ${Math.ceil(ms)};`;
}

/** Encodes a string literal as hex, so that escaping does not depend on server settings. */
function literal(text: string): string {
  return `convert_from(decode('${Buffer.from(text).toString('hex')}', 'hex'), 'UTF8')`;
}
