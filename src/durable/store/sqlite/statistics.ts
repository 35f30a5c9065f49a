/**
 * Implements the statistics queries of `../statistics.ts` on SQLite. The caller provides the
 * transaction.
 */
import { isExcusedSql } from '../../record/due-times.ts';
import {
  FIRST_DELAY,
  type HaltedGroup,
  type KindTrouble,
  type StuckCount,
  type StuckQuery,
  type TroubleQuery,
  type VersionPage,
  type VersionQuery,
} from '../statistics.ts';
import type { Statements } from './statements.ts';

const OF_KIND = 'cluster = :cluster and kind = :kind';
const IS_ACTIVE = `halted is null and status is not 'done' and body is not null`;
const STOPPED = `
from chartmesh_entity indexed by chartmesh_entity_halted where ${OF_KIND} and halted is not null`;

const COUNTS = `
select count(*) filter (where status is not 'unreadable') as halted,
  count(*) filter (where status = 'unreadable') as unreadable,
  (select count(*) from chartmesh_dead where ${OF_KIND}) as deadLetters
${STOPPED}`;

const GROUPS = `
select halted, isUnreadable, count(*) as count, min(key) as key from (
  select key, halted, status is 'unreadable' as isUnreadable ${STOPPED}
  order by since limit :maxRows
) group by halted, isUnreadable order by count desc, key limit :maxGroups`;

/**
 * Finds entities with an overdue timer (a delayed event). The index on `due` is ordered by shard
 * first, so the condition `shard in (...)` lists all shards, which lets SQLite search the index
 * within each shard.
 */
const LATE_DELAYS = `
select key, due from chartmesh_entity indexed by chartmesh_entity_due
where ${OF_KIND} and shard in (select shard from chartmesh_shard where ${OF_KIND})
  and due >= ${FIRST_DELAY} and due < :dueBefore and ${IS_ACTIVE} limit :maxRows`;

/**
 * Lists the clusters whose overdue inbox messages this node reports: its own, and any cluster that
 * has messages but no shards. That happens if an application inserts a message by plain SQL and
 * misspells the cluster's name. No node serves such a cluster, so its messages would otherwise go
 * unreported.
 */
const CLUSTERS = `
with recursive found (name) as (
  select min(cluster) from chartmesh_inbox
  union all
  select (select min(cluster) from chartmesh_inbox where cluster > name)
  from found where name is not null
)
select name from found
where name = :cluster or not exists (select 1 from chartmesh_shard where cluster = name)`;

const LATE_MESSAGES = `
select key, min(at) from (
  select key, at from chartmesh_inbox indexed by chartmesh_inbox_poll
  where cluster in (${CLUSTERS}) and kind = :kind order by cluster, parked limit :maxMessages
) m where at < :sentBefore group by key having not exists (
  select 1 from chartmesh_entity
  where ${OF_KIND} and key = m.key and halted is not null and body is not null
)`;

const LATE = `
select min(count(distinct key), :maxRows) as late, min(due) as lateSince
from (select * from (${LATE_DELAYS}) union all ${LATE_MESSAGES})`;

const STAYS = `
select count(*) as seen, count(*) filter (where isStuck) as count from (
  select ${IS_ACTIVE} and not ${isExcusedSql(':before')} as isStuck
  from chartmesh_entity indexed by chartmesh_entity_state
  where ${OF_KIND} and state in (select value from json_each(:states)) and since < :before
  limit :maxRows
)`;

const VERSIONS = `
select count(*) as seen, count(*) filter (where isOlder) as older, max(key) as last from (
  select key, version < :version and body is not null as isOlder from chartmesh_entity
  where ${OF_KIND} and key > :after order by key limit :maxRows
)`;

type Counts = Pick<KindTrouble, 'halted' | 'unreadable' | 'deadLetters'>;
type Late = Pick<KindTrouble, 'late' | 'lateSince'>;
type Group = Omit<HaltedGroup, 'isUnreadable'> & { readonly isUnreadable: number };

export function troubleOf(statements: Statements, query: TroubleQuery): KindTrouble {
  const { kind, dueBefore, sentBefore, maxRows, maxMessages, maxGroups } = query;
  const [counts] = statements.all<Counts>(COUNTS, { kind });
  const [due] = statements.all<Late>(LATE, { kind, dueBefore, sentBefore, maxRows, maxMessages });
  const groups = statements
    .all<Group>(GROUPS, { kind, maxRows, maxGroups })
    .map((group) => ({ ...group, isUnreadable: group.isUnreadable === 1 }));
  const { halted = 0, unreadable = 0, deadLetters = 0 } = counts ?? {};
  const { late = 0, lateSince = null } = due ?? {};
  return { halted, unreadable, groups, deadLetters, late, lateSince };
}

export function countStuck(statements: Statements, query: StuckQuery): StuckCount {
  const values = { ...query, states: JSON.stringify(query.states) };
  const [found] = statements.all<{ seen: number; count: number }>(STAYS, values);
  return { count: found?.count ?? 0, isCut: found?.seen === query.maxRows };
}

export function versionsOf(statements: Statements, query: VersionQuery): VersionPage {
  const [page] = statements.all<{ seen: number; older: number; last: string }>(VERSIONS, {
    ...query,
  });
  return { older: page?.older ?? 0, next: page?.seen === query.maxRows ? page.last : null };
}
