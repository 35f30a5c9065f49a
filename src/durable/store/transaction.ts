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
 * Up to 50 entries share a transaction, and savepoints allow a failed entry to be rolled back
 * alone. Locks are held until the commit. A `set local` also applies to the later entries, so if
 * you set a role or a tenant, set it in every call. `begin`, `commit` and `rollback` are refused,
 * and make the entry fail.
 *
 * See `docs/reference/stores.md` for failed statements, and for the rules of PostgreSQL, SQLite and
 * the in-memory store.
 */
export interface HandlerTransaction extends Transaction {
  /** Runs one statement. Also takes an object with `text` and `values`, as `pg` does. */
  query(query: string | QueryObject, values?: unknown[]): ReturnType<Transaction['query']>;
}
