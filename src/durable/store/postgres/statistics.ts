/** Implements the statistics queries of `../statistics.ts` on PostgreSQL. */
import { isExcusedSql } from '../../record/due-times.ts';
import {
  FIRST_DELAY,
  type KindTrouble,
  type StuckCount,
  type StuckQuery,
  type TroubleQuery,
  type VersionPage,
  type VersionQuery,
} from '../statistics.ts';
import { textArray } from './binary-array.ts';
import { numberIn } from './columns.ts';
import { entityOf } from './sql.ts';
import type { Run } from './statement.ts';

const OF_KIND = 'cluster = $1 and kind = $2';
const IS_ACTIVE = `halted is null and status is distinct from 'done' and body is not null`;
const STOPPED = `from chartmesh_entity where ${OF_KIND} and halted is not null`;

/**
 * Finds entities with an overdue timer (a delayed event). It queries each shard separately, because
 * the index on `due` is ordered by shard first.
 */
const LATE_DELAYS = `
select d.key, d.due from (select shard from chartmesh_shard where ${OF_KIND}) s cross join lateral (
  select key, due from chartmesh_entity
  where ${OF_KIND} and shard = s.shard and due >= ${FIRST_DELAY} and due < $3::bigint
    and ${IS_ACTIVE}
  order by due limit $4::integer
) d limit $4::integer`;

/**
 * Lists the clusters whose overdue inbox messages this node reports: its own, and any cluster that
 * has messages but no shards, such as a misspelled name in a plain SQL insert. No node serves such
 * a cluster, so its messages would otherwise go unreported.
 */
const CLUSTERS = `
with recursive found (name) as (
  (select cluster from chartmesh_inbox where shard >= -1 order by cluster, kind, parked limit 1)
  union all
  select next.cluster from found cross join lateral (
    select cluster from chartmesh_inbox where shard >= -1 and cluster > found.name
    order by cluster, kind, parked limit 1
  ) next
)
select name from found
where name = $1 or (select true from chartmesh_shard where cluster = name limit 1) is null`;

const LATE_MESSAGES = `
select key, at from (
  select key, min(at) at from (
    select i.* from (${CLUSTERS}) c cross join lateral (
      select key, at from chartmesh_inbox where shard >= -1 and cluster = c.name and kind = $2
      order by parked, shard, key limit $6::integer
    ) i limit $6::integer
  ) seen where at < $5::bigint group by key
) m where (${entityOf('halted is not null and body is not null', '$2', 'm.key')}) is not true`;

const COUNTS = `
select * from (
  select count(*) filter (where status is distinct from 'unreadable') halted,
    count(*) filter (where status = 'unreadable') unreadable ${STOPPED}
) stopped, (select count(*) from chartmesh_dead where ${OF_KIND}) dead, (
  select least(count(distinct key), $4::integer), min(due)
  from ((${LATE_DELAYS}) union all (${LATE_MESSAGES})) found
) late`;

const GROUPS = `
select halted, unreadable, count(*), min(key) from (
  select key, halted, coalesce(status = 'unreadable', false) unreadable ${STOPPED}
  order by since limit $3::integer
) oldest group by halted, unreadable order by 3 desc, 4 limit $4::integer`;

const STAYS = `
select count(*), count(*) filter (where stuck) from (
  select r.stuck from unnest($3::text[]) s (state) cross join lateral (
    select ${IS_ACTIVE} and not ${isExcusedSql('$4::bigint')} stuck from chartmesh_entity
    where ${OF_KIND} and state = s.state and since < $4::bigint order by since limit $5::integer
  ) r limit $5::integer
) found`;

const VERSIONS = `
select count(*), count(*) filter (where older), max(key) from (
  select key, version < $3::bigint and body is not null older from chartmesh_entity
  where ${OF_KIND} and key > $4::text order by key limit $5::integer
) page`;

const whole = (ms: number) => `${Math.ceil(ms)}`;

export async function troubleOf(run: Run, query: TroubleQuery): Promise<KindTrouble> {
  const { kind, dueBefore, sentBefore, maxRows, maxMessages, maxGroups } = query;
  const values = [kind, whole(dueBefore), `${maxRows}`, whole(sentBefore), `${maxMessages}`];
  const [counts = []] = await run(COUNTS, values);
  const [halted = 0, unreadable = 0, deadLetters = 0, late = 0] = counts.map(Number);
  const hasStopped = halted + unreadable > 0;
  const rows = hasStopped ? await run(GROUPS, [kind, `${maxRows}`, `${maxGroups}`]) : [];
  const groups = rows.map(([text, isUnreadable, count, key]) => ({
    halted: text ?? '',
    isUnreadable: isUnreadable === 't',
    count: Number(count),
    key: key ?? '',
  }));
  return { halted, unreadable, groups, deadLetters, late, lateSince: numberIn(counts[4]) };
}

export async function countStuck(run: Run, query: StuckQuery): Promise<StuckCount> {
  const { kind, states, before, maxRows } = query;
  const [[seen, count] = []] = await run(STAYS, [
    kind,
    textArray(states),
    whole(before),
    `${maxRows}`,
  ]);
  return { count: Number(count), isCut: Number(seen) === maxRows };
}

export async function versionsOf(run: Run, query: VersionQuery): Promise<VersionPage> {
  const { kind, version, after, maxRows } = query;
  const values = [kind, `${version}`, after, `${maxRows}`];
  const [[seen, older, last = null] = []] = await run(VERSIONS, values);
  return { older: Number(older), next: Number(seen) === maxRows ? last : null };
}
