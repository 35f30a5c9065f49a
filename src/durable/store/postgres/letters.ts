/** SQL for dead letters, following the conventions in `sql.ts`. */
import { DURABLE } from '../../../limits/durable.ts';
import type { DeadLetterRow } from '../entity-store.ts';
import {
  type DeadLetterFilter,
  NEWEST,
  ONCE_FIELD,
  type TakeDeadRequest,
  type TakeDeadResult,
} from '../letters.ts';
import { int8Array } from './binary-array.ts';
import { bytesIn } from './columns.ts';
import type { Row, Run } from './statement.ts';

/**
 * SQL for the column `event` of the dead letter that is made from the inbox row `i`. The dead
 * letter table has no column for the application's idempotency key (`once`), so the key is stored
 * as an extra field of the JSON in `event`. There are two types of inbox row:
 *
 * - Inserted with plain SQL: the event is in `event`, and any `once` is the application's key.
 * - Written by chartmesh: the event is in `body`, and `once` is the application's key only if it
 *   starts with `=`.
 */
export const DEAD_LETTER_EVENT = `case
  when i.body is not null and starts_with(i.once, '=') then jsonb_build_object('${ONCE_FIELD}', i.once)
  when i.body is not null then null
  when i.once is not null then i.event || jsonb_build_object('${ONCE_FIELD}', i.once)
  else i.event end`;

/**
 * SQL for a dead letter's idempotency key with the prefix `=`, as in `=pay-1`. That is the form in
 * which the ids of receipts (stored replies) hold the key, so the two can be compared. A message
 * that was inserted with plain SQL (it has no `body`) lacks the prefix, so it is added here.
 */
export const DEAD_LETTER_RECEIPT_ID = `case when body is null then '=' else '' end || (event ->> '${ONCE_FIELD}')`;

const EVENT = `case when body is null then event - '${ONCE_FIELD}' end`;

const FOUND = `
select ctid place, at, id, coalesce(octet_length(body), pg_column_size(event)) bytes
from chartmesh_dead where cluster = $1 and kind = $2`;

/**
 * Builds the query for a kind's dead letters, and returns it with its parameters from `$3` on.
 * `places` selects single dead letters by their time and id. Without `places`, `key` selects those
 * of one entity. With neither, the query selects all.
 */
function deadLetterQuery({ key, places }: Pick<TakeDeadRequest, 'key' | 'places'>) {
  if (places !== undefined) {
    return {
      text: `select d.* from unnest($3::bigint[], $4::bigint[]) p (at, id) cross join lateral (
        ${FOUND} and at = p.at and id between p.id and p.id order by id limit 1) d`,
      values: [int8Array(places.map(({ at }) => at)), int8Array(places.map(({ id }) => id))],
    };
  }
  if (key === undefined) return { text: FOUND, values: [] };
  return { text: `${FOUND} and key between $3 and $3 order by key, born, id`, values: [key] };
}

/**
 * Builds SQL for an array with the `ctid`s of the first dead letters that fit in `maxInboxBytes`.
 * The first dead letter is included whatever its size.
 */
const firstOf = (letters: string, condition: string, order: string, limit: string) => `
array(select place from (
  select place, row_number() over running n, sum(bytes) over running through
  from (select * from (${letters}) l where ${condition} order by ${order} limit ${limit}) l
  window running as (order by ${order} rows unbounded preceding)
) l where n = 1 or through <= ${DURABLE.maxInboxBytes})`;

export async function deadLetters(
  run: Run,
  kind: string,
  limit: number,
  { key, after = NEWEST }: DeadLetterFilter,
): Promise<readonly DeadLetterRow[]> {
  const { text, values } = deadLetterQuery({ key });
  const [at, id, maxRows] = [3, 4, 5].map((index) => `$${index + values.length}::bigint`);
  const first = firstOf(text, `(at, id) < (${at}, ${id})`, 'at desc, id desc', `${maxRows}`);
  const rows = await run(
    `select key, id, at, reason, error, encode(body, 'base64'), ${EVENT}
    from chartmesh_dead where ctid = any (${first})`,
    [kind, ...values, `${after.at}`, `${after.id}`, `${limit}`],
  );
  // Sort in JavaScript. `statement.ts` turns `enable_sort` off, so an `order by` would make the
  // planner scan an index of the whole table to get the rows in order.
  return rows.map(parseDeadLetter).sort((a, b) => b.at - a.at || b.id - a.id);
}

function parseDeadLetter([key, id, at, reason, error, body, event = null]: Row): DeadLetterRow {
  return {
    key: key ?? '',
    id: Number(id),
    at: Number(at),
    reason: reason ?? '',
    error: error ?? '',
    body: bytesIn(body),
    event,
  };
}

const RESENT = `, resent as (
  insert into chartmesh_inbox (cluster, kind, key, once, body, event)
  select $1, $2, key, event ->> '${ONCE_FIELD}', body, ${EVENT} from taken order by id
)`;

export async function takeDead(run: Run, taking: TakeDeadRequest): Promise<TakeDeadResult> {
  const { kind, lastId, isResent } = taking;
  const { text, values } = deadLetterQuery(taking);
  const first = firstOf(text, 'id <= (select id from last)', 'at, id', `${DURABLE.maxCleaned}`);
  const rows = await run(
    `with last as (
      select coalesce($${3 + values.length}::bigint, (select max(id) from (${text}) l)) id
    ), taken as (
      delete from chartmesh_dead where ctid = any (${first}) returning *
    )${isResent ? RESENT : ''}
    select key, (select id from last) from taken`,
    [kind, ...values, lastId === null ? null : `${lastId}`],
  );
  return { keys: rows.map(([key]) => key ?? ''), lastId: Number(rows[0]?.[1] ?? lastId) };
}
