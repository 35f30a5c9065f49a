/**
 * Reads and writes the rows that store each kind's retention settings: how long its finished
 * entities and its history are kept.
 */
import {
  RETENTION_PREFIX,
  type RetentionSwap,
  type StoredLease,
  type StoredRetentions,
} from '../retention-session.ts';
import { textArray } from './binary-array.ts';
import type { Connections } from './connections.ts';

const setting = (kind: string, key: string) => `chartmesh_history
  where cluster = $1 and kind = '${kind}' and key = ${key} and born = 0 and revision = 0`;

const LEASES = `array(
    select json_build_object('life', life, 'beat', beat, 'serves', serves, 'hasEnded', gone)
    from chartmesh_life where cluster = $1)`;

const READ = `
select json_build_object(
  'now', floor(extract(epoch from clock_timestamp()) * 1000),
  'rows', array(
    select json_build_object(
      'kind', k.name, 'tag', coalesce(r.at, 0), 'body', convert_from(r.body, 'UTF8'),
      'historyMs', (select at from ${setting('', 'k.name')}),
      'oldestEntryAt', (
        select at from chartmesh_history where cluster = $1 and kind = k.name order by at limit 1))
    from unnest($2::text[]) k (name) left join lateral (
      select at, body from ${setting('/', `'${RETENTION_PREFIX}' || k.name`)} limit 1
    ) r on true),
  'leases', ${LEASES})::text`;

/** Checks whether this role may read a table. The result is null if the table is missing. */
const IS_READABLE = `select has_table_privilege(to_regclass($1), 'select')`;
const BODY = `select convert_from(body, 'UTF8') from ${setting('/', '$2')}`;

const SWAP = `
with swapped as (
  insert into chartmesh_history as h (cluster, kind, key, born, revision, at, body)
  values ($1, '/', '${RETENTION_PREFIX}' || $2::text, 0, 0, $3::bigint + 1, convert_to($4, 'UTF8'))
  on conflict (cluster, kind, key, born, revision)
  do update set at = excluded.at, body = excluded.body where h.at = $3::bigint
  returning 1
), kept as (
  insert into chartmesh_history (cluster, kind, key, born, revision, at, body)
  select $1, '', $2, 0, 0, $5::bigint, '' from swapped where $5::bigint is not null
  on conflict (cluster, kind, key, born, revision) do update set at = excluded.at
)
select 1 from swapped`;

export async function readRetention(
  connections: Connections,
  cluster: string,
  kinds: readonly string[],
): Promise<StoredRetentions> {
  const [[json] = []] = await connections.run(READ, [cluster, textArray(kinds)]);
  return JSON.parse(json ?? '');
}

export async function swapRetention(
  connections: Connections,
  cluster: string,
  { kind, was, body, historyMs }: RetentionSwap,
): Promise<boolean> {
  const values = [cluster, kind, `${was}`, body, historyMs === null ? null : `${historyMs}`];
  return (await connections.run(SWAP, values)).length > 0;
}

/** Implements `EntityStore.retentionOf`, then closes the connections. */
export function retentionIn(
  connections: Connections,
  cluster: string,
  kind: string,
): Promise<string | null> {
  return readOnce(connections, 'chartmesh_history', BODY, [cluster, RETENTION_PREFIX + kind]);
}

/** Implements `EntityStore.leasesOf`, then closes the connections. */
export async function leasesIn(
  connections: Connections,
  cluster: string,
): Promise<readonly StoredLease[]> {
  const query = `select to_json(${LEASES})::text`;
  return JSON.parse((await readOnce(connections, 'chartmesh_life', query, [cluster])) ?? '[]');
}

async function readOnce(connections: Connections, table: string, query: string, values: string[]) {
  try {
    const [[isReadable] = []] = await connections.run(IS_READABLE, [table]);
    if (isReadable !== 't') return null;
    const [[value] = []] = await connections.run(query, values);
    return value ?? null;
  } finally {
    await connections.close();
  }
}
