/**
 * Runs one page of a feed's backfill on PostgreSQL. The transaction holds share locks on the page's
 * entities while the node builds their feed entries. A compare-and-swap on the entities' tags would
 * need no locks, but would never succeed for an entity that is written continuously.
 *
 * Writes of these entities wait for the locks, so the transaction has short timeouts. They make it
 * the one that fails in a deadlock, and they end it if this process is paused.
 */
import { StoreError } from '../../../errors/stores.ts';
import { DURABLE } from '../../../limits/durable.ts';
import { BACKFILLS } from '../../../limits/transitions.ts';
import { BACKFILL, type BackfillPage } from '../backfill-session.ts';
import { isUnmoved } from '../move-marks.ts';
import { bytesArray, int8Array, textArray } from './binary-array.ts';
import { bytesIn } from './columns.ts';
import { type CheckedOutConnection, quoted } from './connections.ts';
import { failureOf } from './failure.ts';
import { AS_STRINGS } from './feeds.ts';
import { failIfOvertaking, rethrowSequenceFailure } from './moved-tables.ts';
import { type Parameter, SETTINGS } from './statement.ts';

const BEGIN = `begin isolation level read committed;
set local lock_timeout = ${BACKFILLS.lockMs};
set local idle_in_transaction_session_timeout = ${BACKFILLS.idleMs}`;

const AFTER = 'from chartmesh_entity where cluster = $1 and kind = $2 and key > $3';

/**
 * Reads and locks a page of records. It locks them in key order, as writes do, to avoid deadlocks.
 * If it has to wait for a row, it reads that row's new version. A row that the cleanup has deleted
 * meanwhile is still returned, with a null body, because an empty page would end the backfill too
 * early.
 */
const LOCK_PAGE = `
with page as (
  select key from (
    select key, sum(bytes) over (order by key) - bytes before from (
      select key, coalesce(length(body), 0) bytes ${AFTER} order by key limit $4::integer
    ) e
  ) e where before < ${BACKFILLS.pageBytes}
), locked as (
  select key, body ${AFTER} and key <= (select max(key) from page) order by key for share
)
select key, encode(body, 'base64') from page left join locked using (key) order by key`;

const STORE_PAGE = `
with advanced as (
  insert into chartmesh_once as o (cluster, kind, key, id, print, until, answer)
  select $1::text, $2::text, '${BACKFILL}', '${BACKFILL}', $4::text, $5::bigint, $6::bytea
  where ${isUnmoved('$1', '$10::text')}
  on conflict (cluster, kind, key, id) do update
  set print = excluded.print, until = excluded.until, answer = excluded.answer where o.print = $3
  returning 1::bigint one
), sent as (
  insert into chartmesh_inbox (cluster, kind, key, shard, body)
  select $1, $2, p.* from unnest($7::text[], $8::bigint[], $9::bytea[]) p, advanced returning id
)
select one from advanced union all (${failIfOvertaking('sent')})`;

/** Runs `BackfillSession.backfill`, and releases the connection. @throws StoreError */
export async function backfillPage(
  connection: CheckedOutConnection,
  { cluster, schema }: { readonly cluster: string; readonly schema: string },
  { kind, queue, was, after, limit, fill }: BackfillPage,
): Promise<boolean> {
  const run = async (text: string, ...values: readonly Parameter[]) => {
    const query = { text, values, ...AS_STRINGS };
    const last = [await connection.query(query, DURABLE.slowStatementMs)].flat().at(-1);
    return last?.rows.map((row) => Object.values(row) as (string | null)[]) ?? [];
  };
  try {
    await run(BEGIN);
    await run(SETTINGS, `${BACKFILLS.idleMs}`, quoted(schema));
    const rows = await run(LOCK_PAGE, cluster, kind, after, `${limit}`);
    const { entries, progress } = fill(
      rows.map(([key, body]) => ({ key: key ?? '', body: bytesIn(body) })),
    );
    const stored = await run(
      STORE_PAGE,
      cluster,
      queue,
      was,
      progress.print,
      `${progress.until}`,
      Buffer.from(progress.answer),
      textArray(entries.map(({ key }) => key)),
      int8Array(entries.map(({ shard }) => shard)),
      bytesArray(entries.map(({ body }) => body)),
      kind,
    );
    await run('commit');
    connection.release(true);
    return stored.length > 0;
  } catch (error) {
    connection.release(false);
    return rethrowSequenceFailure(StoreError.is(error) ? error : failureOf(error));
  }
}
