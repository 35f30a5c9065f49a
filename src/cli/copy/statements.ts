/** The statements with which `copy` and `move` write rows into PostgreSQL and read them back. */
import { bytesArray, textArray } from '../../durable/store/postgres/binary-array.ts';
import { quoted } from '../../durable/store/postgres/connections.ts';
import type { SourceRow } from './source.ts';

export interface Column {
  readonly name: string;
  readonly type: string;
}

/** Settings for one transaction. `$1` is the quoted schema, or null. */
export const SETTINGS = `
select set_config('search_path', coalesce($1, current_setting('search_path')), true),
  set_config('statement_timeout', '0', true), set_config('lock_timeout', '10s', true),
  set_config('synchronous_commit', case current_setting('synchronous_commit')
    when 'off' then 'on' else current_setting('synchronous_commit') end, true)`;

/** Lists the columns of chartmesh's tables, except generated columns, which the server computes. */
export const COLUMNS = `
select relname::text, attname::text, format_type(atttypid, atttypmod)
from pg_class c join pg_attribute on attrelid = c.oid and attnum > 0 and not attisdropped
where relkind in ('r', 'p') and relname ~ '^chartmesh_[a-z0-9_]*$' and pg_table_is_visible(c.oid)
  and attgenerated = '' order by relname, attnum`;

/** Groups the result of `COLUMNS` by table. */
export function columnsByTable(rows: readonly (readonly unknown[])[]): Map<string, Column[]> {
  const tables = new Map<string, Column[]>();
  for (const [table, name, type] of rows) {
    const others = tables.get(String(table)) ?? [];
    tables.set(String(table), [...others, { name: String(name), type: String(type) }]);
  }
  return tables;
}

/** Builds the statement that inserts the rows of `listsOf`. */
export function insertionSql(table: string, columns: readonly Column[]): string {
  const names = columns.map(({ name }) => quoted(name)).join(', ');
  const values = columns.map(({ name, type }) => `${quoted(name)}::${type}`);
  // Messages are inserted with explicit ids, because the ids determine their order.
  return `insert into ${table} (${names}) overriding system value
    select ${values.join(', ')} from ${givenSql(columns, 1)}`;
}

/**
 * SQL for the table `given`, which contains the rows that `listsOf` has encoded. `first` is the
 * number of the parameter that holds the first array.
 */
export function givenSql(columns: readonly Column[], first: number): string {
  const lists = columns.map(
    ({ type }, at) => `$${first + at}::${type === 'bytea' ? 'bytea' : 'text'}[]`,
  );
  return `unnest(${lists.join(', ')}) given (${columns.map(({ name }) => quoted(name)).join(', ')})`;
}

/** Encodes the rows as one binary array for each column. */
export function listsOf(columns: readonly Column[], rows: readonly SourceRow[]): Buffer[] {
  return columns.map(({ name, type }) =>
    type === 'bytea'
      ? bytesArray(rows.map((row) => bytesOf(row[name])))
      : textArray(rows.map((row) => textOf(row[name]))),
  );
}

/** SQL for the value of a column, in the form that `cellOf` takes. Bytes become their hash. */
export function cellSql({ name, type }: Column): string {
  if (type === 'bytea') return `encode(sha256(${quoted(name)}), 'hex')`;
  return `${quoted(name)}${type === 'boolean' ? '::integer' : ''}::text`;
}

function textOf(value: SourceRow[string] | undefined): string | null {
  return value === null || value === undefined ? null : String(value);
}

function bytesOf(value: SourceRow[string] | undefined): Uint8Array | null {
  if (value === null || value === undefined) return null;
  return value instanceof Uint8Array ? value : Buffer.from(String(value));
}
