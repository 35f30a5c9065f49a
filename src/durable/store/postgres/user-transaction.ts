/**
 * Inserts a message into the inbox within a transaction of the application, on PostgreSQL.
 * Each statement returns the text column `problem`, which the adapter of Prisma 8 has to declare.
 */
import { isTransactionReason, TransactionError } from '../../../errors/stores.ts';
import { fieldsOf } from '../../../fields.ts';
import type { StoreAddress, TransactionRow } from '../letters.ts';
import type { Transaction } from '../transaction.ts';
import { quoted } from './connections.ts';
import { stateOf } from './failure.ts';

const MARK = "pg_catalog.set_config('chartmesh.transaction', 'open', true)";

/**
 * Builds a query that checks the database and the privileges before the insert into the inbox,
 * because a failed insert would abort the application's transaction.
 *
 * The query also sets the transaction-local setting `chartmesh.transaction`, unless
 * `markTransaction` has already done so (`isMarked`). The insert runs only if it still sees that
 * setting, which proves that both ran in one transaction. So if the application passes a pool as
 * `tx` by mistake, the message is refused instead of being committed on its own.
 */
const check = (isMarked: boolean) => `
select ${isMarked ? 'null' : MARK} as mark, case
  when pg_catalog.current_database()::text <> $1::text or count(*) < 3 then 'other_database'
  when pg_catalog.current_setting('transaction_read_only') = 'on' then 'permission'
  when bool_and(pg_catalog.has_schema_privilege(n.oid, 'usage') and case c.relname
    when 'chartmesh_inbox' then pg_catalog.has_table_privilege(c.oid, 'insert')
    when 'chartmesh_store' then pg_catalog.has_table_privilege(c.oid, 'select')
    else $3::text = 'sure' or pg_catalog.has_table_privilege(c.oid, 'select') end) then 'none'
  else 'permission' end as problem
from pg_catalog.pg_class c join pg_catalog.pg_namespace n on n.oid = c.relnamespace
where n.nspname = $2::name and c.relname in ('chartmesh_inbox', 'chartmesh_store', 'chartmesh_shard')`;

/**
 * Builds the insert. Table names are schema-qualified, because the application's `search_path` may
 * point anywhere. All parameters are strings, which every driver passes on unchanged.
 *
 * If a check fails, the statement normally inserts nothing, and returns the reason in the column
 * `problem`. But `insertWithPostgres` can read that column only if `tx` returns results in the
 * format of `pg`. For other drivers it passes 'fail' as `$9`. A failed check then raises an SQL
 * error on purpose, by inserting null into the not-null column `cluster`.
 */
const insert = (schema: string, isSure: boolean, hasMore: boolean) => `
with checked as (
  select case
    when pg_catalog.current_database()::text <> $7::text
      or not exists (select from ${schema}.chartmesh_store where id = $8::text) then 'other_database'
    when pg_catalog.current_setting('chartmesh.transaction', true) is distinct from 'open'
      then 'not_open'
    ${isSure ? '' : `when not exists (${shardOfKind(schema)}) then 'unknown_kind'`}
    else 'none' end as problem
), inserted as (
  insert into ${schema}.chartmesh_inbox (cluster, kind, key, shard, once, body)
  select case problem when 'none' then $1::text end, $2::text, key, shard::integer,
    once, pg_catalog.decode(body, 'base64')
  from checked, (
    select $3::text, $4::text, $5::text, $6::text, 0::bigint ${hasMore ? MORE_ROWS : ''}
  ) posted (key, shard, once, body, place)
  where problem = 'none' or $9::text = 'fail' order by place
)
select problem from checked`;

/** The rows after the first, which `$10` has as a JSON array of the results of `stringsOf`. */
const MORE_ROWS = `union all select item ->> 0, item ->> 1, item ->> 2, item ->> 3, place
    from pg_catalog.jsonb_array_elements($10::text::jsonb) with ordinality more (item, place)`;

function stringsOf({ key, shard, once, body }: TransactionRow) {
  return [key, `${shard}`, once, Buffer.from(body).toString('base64')];
}

const shardOfKind = (schema: string) =>
  `select from ${schema}.chartmesh_shard where cluster = $1::text and kind = $2::text`;

/**
 * The SQLSTATEs with which the insert fails if one of its checks fails, or if the database has no
 * store: not-null violation (23502), missing table (42P01) and missing schema (3F000).
 */
const REFUSED = ['23502', '42P01', '3F000'];

/**
 * Sets the transaction-local setting `chartmesh.transaction`, which a later call of
 * `insertWithPostgres` with `isMarked` requires. If this transaction ends before that call, the
 * setting is gone. The message thus cannot end up in another transaction on the same connection.
 */
export async function markTransaction(tx: Transaction): Promise<void> {
  await tx.query(`select ${MARK} as mark, 'none' as problem`);
}

/**
 * Inserts messages of one kind in `tx`, in order, or throws a `TransactionError` if a check fails.
 * Other database errors are rethrown unchanged, because the application may retry on them.
 */
export async function insertWithPostgres(
  tx: Transaction,
  { id, database, schema }: StoreAddress,
  [first, ...more]: readonly [TransactionRow, ...TransactionRow[]],
  isMarked: boolean,
): Promise<void> {
  const { cluster, kind, isSure } = first;
  const checked = await tx.query(check(isMarked), [database, schema, isSure ? 'sure' : '']);
  const isReadable = passes(checked);
  const values = [cluster, kind, ...stringsOf(first), database, id, isReadable ? '' : 'fail'];
  if (more.length > 0) values.push(JSON.stringify(more.map(stringsOf)));
  try {
    passes(await tx.query(insert(quoted(schema), isSure, more.length > 0), values));
  } catch (cause) {
    const state = stateOf(cause) ?? stateOf(fieldsOf(cause).cause) ?? '';
    if (isReadable || !REFUSED.includes(state)) throw cause;
    throw new TransactionError('aborted', { cause });
  }
}

/**
 * Reads the column `problem` from the result of a check or an insert. Throws if it names a problem,
 * and returns true if there is none. Returns false if the result cannot be read, because it is not
 * in the format of `pg`.
 *
 * @throws TransactionError
 */
function passes(result: unknown): boolean {
  const { rows } = fieldsOf(result);
  const { problem } = fieldsOf(Array.isArray(rows) ? rows[0] : undefined);
  if (isTransactionReason(problem)) throw new TransactionError(problem);
  return problem === 'none';
}
