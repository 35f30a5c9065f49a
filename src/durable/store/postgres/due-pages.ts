/**
 * Pages through the due entities of many shards, in the order of due time, kind, shard and key. No
 * index has that order: the index on `due` orders each shard separately, and by due time alone.
 * Millions of entities may be due, even at the same time, so sorting them all is too expensive.
 *
 * A page therefore first reads only a few rows from each shard, called the shard's share, and
 * merges them. If a shard's whole share lands in the page, that shard may have more, and the page
 * is read again with a larger share for it. Entities with the same due time are paged shard by
 * shard, so that only one shard's entities are sorted at a time.
 */
import { ByKind } from '../../support/by-kind.ts';
import { compareStrings } from '../comparators.ts';
import type { DueEntity, ShardName } from '../entity-store.ts';
import { int8Array, textArray } from './binary-array.ts';
import type { Row, Run } from './statement.ts';

const COLUMNS = `kind, key, shard, due, status = 'unreadable'`;

/**
 * Reads the first $7 entities with a due time between $5 and $6, both exclusive. The shards to read
 * come in groups (see `groupsOf`). $2 to $4 are parallel arrays with one element per group:
 * - $2: the kind.
 * - $3: the maximum number of rows to read from each shard.
 * - $4: the shard numbers, such as `{3,17}`.
 */
const EARLIEST = `
select d.* from unnest($2::text[], $3::bigint[], $4::text[]) g (kind, share, shards)
cross join unnest(g.shards::integer[]) s (shard)
cross join lateral (
  select ${COLUMNS} from chartmesh_entity
  where cluster = $1 and kind = g.kind and shard = s.shard and due > $5::bigint and due < $6::bigint
  order by due limit g.share
) d
order by d.due, d.kind, d.shard, d.key limit $7::integer`;

/**
 * Reads the first $6 entities whose due time is exactly $5, ordered by shard and then by key. $2 to
 * $4 are parallel arrays with one element per shard: its kind, its number, and the key after which
 * to start. The lateral join runs as a nested loop over the shards. It therefore keeps each shard's
 * key order, and stops as soon as it has $6 rows.
 */
const SIMULTANEOUS = `
select d.* from unnest($2::text[], $3::bigint[], $4::text[]) with ordinality s (kind, shard, key, n)
cross join lateral (
  select ${COLUMNS} from chartmesh_entity
  where cluster = $1 and kind = s.kind and shard = s.shard
    and due between $5::bigint and $5::bigint and (due, key) > ($5::bigint, s.key)
  order by due, key limit $6::integer
) d
order by s.n limit $6::integer`;

/**
 * At first, a page reads `SPARE_FACTOR * pageSize / shardCount + SPARE_ROWS` rows from each shard.
 * That is more than an even split of the page, so that a shard with more due entities than the
 * average usually needs no second statement.
 */
const SPARE_FACTOR = 1.5;
const SPARE_ROWS = 8;
/**
 * A query for due entities reads a limited number of rows from each shard. If a shard has reached
 * its limit, the query is repeated with that limit multiplied by this factor.
 */
const GROWTH = 4;

/**
 * A position in the list of due entities. Without `entity`, it lies before all entities with this
 * due time.
 */
interface Cursor {
  readonly due: number;
  readonly entity?: DueEntity;
}

/**
 * Reads one page of the entities that are due before the time `before`, for `StoreSession.due`.
 * `after` is the last entity of the previous page.
 *
 * @throws StoreError
 */
export async function readDue(
  run: Run,
  given: readonly ShardName[],
  before: number,
  limit: number,
  after?: DueEntity,
): Promise<readonly DueEntity[]> {
  const shards = given.toSorted(byShard);
  let page: readonly DueEntity[] = [];
  let cursor: Cursor | undefined = after && { due: after.due, entity: after };
  // The limit of `earliest()` may cut through a group of entities with the same due time, and it is
  // arbitrary which of them it returns. So drop that last group from the result. The next iteration
  // reads the group in order, with `simultaneous()`. The page is then full, unless entities have
  // changed between the two statements.
  for (;;) {
    if (cursor && cursor.due < before)
      page = page.concat(await simultaneous(run, shards, cursor, limit - page.length));
    const wanted = limit - page.length;
    if (wanted <= 0) return page;
    const found = await earliest(run, shards, cursor?.due, before, wanted);
    const last = found[wanted - 1];
    if (last === undefined) return page.concat(found);
    page = page.concat(found.filter(({ due }) => due < last.due));
    cursor = { due: last.due };
  }
}

async function simultaneous(
  run: Run,
  all: readonly ShardName[],
  { due, entity }: Cursor,
  limit: number,
): Promise<readonly DueEntity[]> {
  const shards = entity ? all.filter((shard) => byShard(shard, entity) >= 0) : all;
  const rows = await run(SIMULTANEOUS, [
    textArray(shards.map(({ kind }) => kind)),
    int8Array(shards.map(({ shard }) => shard)),
    textArray(shards.map((shard) => (entity && byShard(shard, entity) === 0 ? entity.key : ''))),
    `${due}`,
    `${limit}`,
  ]);
  return rows.map(parseDue);
}

interface Share extends ShardName {
  rows: number;
}

/**
 * Reads the first `limit` entities that are due later than `after`. If the limit cuts through a
 * group of entities with the same due time, it is arbitrary which of them are included.
 */
async function earliest(
  run: Run,
  shards: readonly ShardName[],
  after: number | undefined,
  before: number,
  limit: number,
): Promise<readonly DueEntity[]> {
  const first = Math.min(limit, Math.ceil((SPARE_FACTOR * limit) / shards.length) + SPARE_ROWS);
  const shares: readonly Share[] = shards.map(({ kind, shard }) => ({ kind, shard, rows: first }));
  const bounds = [
    after ?? Number.MIN_SAFE_INTEGER - 1,
    Math.min(Math.ceil(before), Number.MAX_SAFE_INTEGER + 1),
    limit,
  ].map(String);
  // A share is the number of rows that the query may read from one shard. If a shard's whole share
  // is in the page, the shard may have more rows that belong there, so repeat with a larger share.
  // The loop ends because shares only grow, and `limit` rows are always enough.
  for (;;) {
    const found = (await run(EARLIEST, [...groupsOf(shares), ...bounds])).map(parseDue);
    if (found.length < first) return found;
    const lastDue = found[limit - 1]?.due ?? Number.POSITIVE_INFINITY;
    const counts = new Map<string, number>();
    for (const row of found) {
      if (row.due < lastDue) counts.set(idOf(row), (counts.get(idOf(row)) ?? 0) + 1);
    }
    const usedUp = shares.filter((share) => counts.get(idOf(share)) === share.rows);
    if (usedUp.length === 0) return found;
    for (const share of usedUp) share.rows = Math.min(limit, GROWTH * share.rows);
  }
}

/**
 * Groups shards by kind and by the number of rows to read, so that the parameters contain a kind's
 * name once per group, and not once per shard.
 */
function groupsOf(shares: readonly Share[]): readonly Buffer[] {
  const byGroup = new ByKind<number, Omit<Share, 'shard'> & { readonly shards: number[] }>();
  for (const { kind, rows, shard } of shares) {
    const group = byGroup.get(kind, rows) ?? byGroup.set(kind, rows, { kind, rows, shards: [] });
    group.shards.push(shard);
  }
  const groups = byGroup.values();
  return [
    textArray(groups.map(({ kind }) => kind)),
    int8Array(groups.map(({ rows }) => rows)),
    textArray(groups.map(({ shards }) => `{${shards}}`)),
  ];
}

function idOf({ kind, shard }: ShardName): string {
  return `${shard} ${kind}`;
}

export function byShard(a: ShardName, b: ShardName): number {
  return compareStrings(a.kind, b.kind) || a.shard - b.shard;
}

function parseDue([kind, key, shard, due, isUnreadable]: Row): DueEntity {
  return {
    kind: kind ?? '',
    key: key ?? '',
    shard: Number(shard),
    due: Number(due),
    isUnreadable: isUnreadable === 't',
  };
}
