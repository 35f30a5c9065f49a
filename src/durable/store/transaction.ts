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

/** The transaction that a feed's handler gets. */
export interface HandlerTransaction extends Transaction {
  query(query: string | QueryObject, values?: unknown[]): ReturnType<Transaction['query']>;
}
