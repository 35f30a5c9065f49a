/** Implements `../backlogs.ts` on PostgreSQL, following the conventions in `sql.ts`. */
import { DURABLE } from '../../../limits/durable.ts';
import type { BacklogQuery, ItemQuery, StoredBacklog } from '../backlogs.ts';
import type { InboxRow } from '../entity-store.ts';
import { bytesIn } from './columns.ts';
import type { Run } from './statement.ts';

const ROWS = `from chartmesh_inbox where key <> '' and cluster = $1 and kind = $2`;
const OF_KEY = `${ROWS} and key between k.key and k.key`;

const firstBacklog = (condition: string) => `
  select k.key, k.at, (select id ${OF_KEY} order by key desc, id desc limit 1) newest, c.count
  from (select key, at ${ROWS} and ${condition} order by key, id limit 1) k
  cross join lateral (select count(*) from (select ${OF_KEY} order by key, id limit $5::integer) r) c`;

const BACKLOGS = `
with recursive found (key, at, newest, count, total, place) as (
  select b.*, b.count, 1 from (${firstBacklog('key >= $3::text')}) b
  union all
  select b.*, found.total + b.count, found.place + 1
  from found cross join lateral (${firstBacklog('key > found.key')}) b
  where found.place < $4::integer and found.total < $5::integer
)
select key, count, at, newest from found order by place`;

const ITEMS = `
select id, at, once, encode(body, 'base64'), event from (
  select id, at, once, body, event, row_number() over running place, sum(bytes) over running through
  ${ROWS} and key between $3 and $3 and id > $4::bigint
  window running as (order by key, id rows unbounded preceding)
  order by key, id limit $5::integer
) i where place = 1 or through <= ${DURABLE.maxInboxBytes}`;

export async function backlogs(run: Run, query: BacklogQuery): Promise<readonly StoredBacklog[]> {
  const { kind, from, maxKeys, maxRows } = query;
  const rows = await run(BACKLOGS, [kind, from, `${maxKeys}`, `${maxRows}`]);
  return rows.map(([key, count, at, newest]) => {
    return { key: key ?? '', count: Number(count), oldestAt: Number(at), newestId: Number(newest) };
  });
}

export async function items(run: Run, query: ItemQuery): Promise<readonly InboxRow[]> {
  const { kind, key, afterId, limit } = query;
  const rows = await run(ITEMS, [kind, key, `${afterId}`, `${limit}`]);
  return rows.map(([id, at, once = null, body, event = null]) => {
    return { id: Number(id), at: Number(at), once, body: bytesIn(body), event };
  });
}
