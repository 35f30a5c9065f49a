/**
 * An open transaction in the store's database, such as a `pg` client after `BEGIN`. Queries use the
 * SQL dialect of that database.
 */
export interface Transaction {
  query(text: string, values?: unknown[]): Promise<{ rows: Record<string, unknown>[] }>;
  /** Makes passing a `pg` pool a type error: a pool has this field, and is not a transaction. */
  readonly totalCount?: never;
}

/** A query config object, as `pg` takes it and as query builders make it. */
export interface QueryObject {
  readonly text: string;
  readonly values?: readonly unknown[] | undefined;
  /** On PostgreSQL, the name of a prepared statement. */
  readonly name?: string | undefined;
  /** On PostgreSQL, `'array'` returns each row as an array. */
  readonly rowMode?: string | undefined;
  /** On PostgreSQL, the type parsers for the result. */
  readonly types?: unknown;
}

/**
 * The transaction that a feed's handler gets.
 *
 * Up to 50 entries share a transaction, and savepoints undo a failed one alone. Locks are held
 * until the commit. A `set local` also applies to the later entries, so if you set a role or a
 * tenant, set it in every call.
 *
 * - If the handler catches the error of a statement, the entry fails, unless a `rollback to` a
 *   savepoint follows.
 * - `begin`, `commit` and `rollback` are refused, and the entry fails.
 * - A rollback to chartmesh's savepoint `chartmesh_step` is not detected, and neither is a
 *   statement that ends the transaction and starts with nested comments. The handler's writes may
 *   then repeat.
 * - The entry waits for statements that the handler does not await, and fails if one fails. It also
 *   waits for a `post` or `create` with this `tx`, which works on all stores.
 * - A statement after the handler has returned is refused, and reported as `late_query`.
 *
 * **PostgreSQL.** Handlers have their own connections, so asks never wait for a slow feed. A node
 * opens up to two per feed, and 16 in total. They keep the pool's `search_path`, even if the store
 * has a `schema`. `query` resolves to the whole `pg` result, and takes no cursors or streams. A
 * handler may ask entities, but the ask is not part of the transaction and repeats with the entry.
 *
 * The transaction is `read committed`, and works behind PgBouncer. Its lock timeout is half the
 * handler's timeout. If the process is silent for two seconds longer than the handler's timeout,
 * the server ends the transaction, and another node takes its entries.
 *
 * Handlers may update the same rows, such as totals. An entry that waits 50 ms for a lock, while
 * earlier entries of its transaction hold theirs, is rolled back and runs again alone. For the next
 * minute, the consumers that had such a conflict take turns, so the feed runs at the speed of one.
 *
 * **SQLite.** A handler holds the write lock of the file. After each transaction, a node's feeds
 * pause for as long as it took, which leaves time for asks and lease renewals. `ask`, `create`,
 * `snapshot`, `list` and all other calls that wait for a store reject at once with the reason
 * `would_wait`. `send` works, and repeats with the entry.
 *
 * The transaction has a second connection to the file. It lacks the functions and attached files of
 * a database that you passed to `sqliteStore`, and writes through that database find the file
 * locked while a handler waits. Parameters are `?` or `$1`. A boolean becomes 1 or 0, and a date
 * becomes its ISO string.
 *
 * An in-memory database has only one connection. A write through it joins the transaction of a
 * waiting handler, and may be rolled back with it.
 *
 * **Memory and simulations.** That store runs no SQL: `query` records the statement, and resolves
 * to no rows. Register a listener with `onCommit` of `memoryStore()` or `sim.store`, or else
 * `query` rejects. It receives the `text` and `values` of each statement when it commits, exactly
 * as often as a database would apply it. In a simulation, feeds run on the virtual clock with the
 * faults of the store, and the entries that a killed node had taken are released two seconds after
 * the handler's timeout.
 */
export interface HandlerTransaction extends Transaction {
  /** Runs one statement. Also takes an object with `text` and `values`, as `pg` does. */
  query(query: string | QueryObject, values?: unknown[]): ReturnType<Transaction['query']>;
}
