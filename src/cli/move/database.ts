/**
 * The interface through which `move` accesses its source and its target, whether PostgreSQL or
 * SQLite.
 */
import type { SourceRow } from '../copy/source.ts';

export type Value = SourceRow[string];

/** Rows of one table that belong to the kind, and that are adjacent in one index. */
export interface Part {
  readonly table: string;
  /** The columns that have the same value in all these rows. */
  readonly fixed: Readonly<Record<string, string>>;
  /** The further columns of the index, which identify a row. */
  readonly order: readonly string[];
  /** A further SQL condition. */
  readonly where?: string;
}

export interface Database {
  readonly isPostgres: boolean;
  /** Runs one statement, whose parameters are `$1`, `$2` and so on. Call it in a transaction. */
  query(text: string, ...values: readonly Value[]): Promise<readonly SourceRow[]>;
  /** Runs `work` in a transaction that only reads. */
  read<T>(work: () => Promise<T>): Promise<T>;
  /** Runs `work` in a transaction. No other transaction uses the table `locked` meanwhile. */
  write<T>(work: () => Promise<T>, locked?: string): Promise<T>;
  /** The names of the table's columns, or an empty list if the table does not exist. */
  columnsOf(table: string): readonly string[];
  /**
   * The SQL expressions that select a column's value in the form needed to insert it, and its size
   * in bytes.
   */
  columnSql(table: string, column: string): { readonly value: string; readonly size: string };
  /** Deletes these rows of the part. Call it in `write`. */
  remove(part: Part, rows: readonly SourceRow[]): Promise<void>;
  /** An upper bound for the ids of all messages so far. Call it in a transaction. */
  lastMessageId(): Promise<number>;
}

/** The condition for the rows of a part, whose parameters are the values of `fixed`. */
export function conditionOf({ fixed, where = 'true' }: Part): string {
  return [...Object.keys(fixed).map((name, at) => `"${name}" = $${at + 1}`), where].join(' and ');
}

export const orderOf = ({ order }: Part) => order.map((name) => `"${name}"`).join(', ');
