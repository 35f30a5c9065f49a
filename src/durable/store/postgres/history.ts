/**
 * SQL for entity histories, following the conventions in `sql.ts`. The `revision` column holds a
 * transition's sequence number (`seq`).
 *
 * The table also has one special row per kind, which stores how long that kind's history is kept.
 * In that row, `kind` is empty, `key` is the kind's name, and `at` is the retention period in ms.
 */
import { DURABLE } from '../../../limits/durable.ts';
import { direction } from '../search-sql.ts';
import { entityOf } from './sql.ts';

const { maxCleaned } = DURABLE;

/**
 * Reads one page of the history of kind $2 and key $3. $4 to $7 are the fields `after`, `since`,
 * `limit` and `maxBytes` of a `HistoryQuery`. `octet_length` gets a body's size without loading it,
 * so rows beyond the byte limit cost little.
 */
export const readHistory = (descending = false) => `
select revision, at, encode(body, 'base64') from (
  select h.*, row_number() over running place, sum(octet_length(body)) over running through
  from (${entityOf('case when body is not null then born end born', '$2', '$3')}) e
  cross join lateral (
    select revision, at, body from chartmesh_history
    where cluster = $1 and kind = $2 and key = $3 and born = e.born
      and revision ${descending ? '<' : '>'} $4::bigint and at + 0 >= $5::bigint
    order by revision ${direction(descending)} limit $6::integer
  ) h
  window running as (order by revision ${direction(descending)} rows unbounded preceding)
) h where place = 1 or through <= $7::bigint order by revision ${direction(descending)}`;

/**
 * Deletes expired history; $2 is the current time in ms. The statement skips locked rows instead of
 * waiting, because the concurrent deletion of an entity may be removing the same rows.
 */
export const CLEAN_HISTORY = `
with removed as (
  delete from chartmesh_history where ctid = any (array(
    select h.ctid from (
      select key, at from chartmesh_history where cluster = $1 and kind = '' order by key
    ) kept cross join lateral (
      select ctid from chartmesh_history
      where cluster = $1 and kind = kept.key and at < $2::bigint - kept.at
      order by at limit ${maxCleaned} for update skip locked
    ) h limit ${maxCleaned}
  )) returning kind
)
select count(*), kind from removed group by kind`;
