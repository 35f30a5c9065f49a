/**
 * An open transaction in the store's database, such as a `pg` client after `BEGIN`. Queries use the
 * SQL dialect of that database.
 */
export interface Transaction {
  query(text: string, values?: unknown[]): Promise<{ rows: Record<string, unknown>[] }>;
  /** Makes passing a `pg` pool a type error: a pool has this field, and is not a transaction. */
  readonly totalCount?: never;
}
