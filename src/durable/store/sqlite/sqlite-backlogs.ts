/** Implements `../backlogs.ts` on SQLite. The caller provides the transaction. */
import {
  type BacklogQuery,
  type ItemQuery,
  type StoredBacklog,
  walkBacklogs,
} from '../backlogs.ts';
import type { InboxRow } from '../entity-store.ts';
import { firstMessages } from '../inbox-pages.ts';
import type { Statements } from './statements.ts';

const ROWS = `
from chartmesh_inbox indexed by chartmesh_inbox_key where cluster = :cluster and kind = :kind`;

const FIRST_BACKLOG = `
select key, (select count(*) from (select 1 ${ROWS} and key = k.key limit :maxRows)) as count,
  at as oldestAt, (select max(id) ${ROWS} and key = k.key) as newestId
from (select key, at ${ROWS} and key >= :from order by key, id limit 1) k`;

const PAGE = `${ROWS} and key = :key and id > :afterId order by id limit :limit`;
const SIZES = `select coalesce(length(body), length(cast(event as blob))) as bytes ${PAGE}`;

export function backlogs(statements: Statements, query: BacklogQuery): readonly StoredBacklog[] {
  const { kind, maxRows } = query;
  const seek = (from: string) =>
    statements.all<StoredBacklog>(FIRST_BACKLOG, { kind, from, maxRows })[0];
  return walkBacklogs(query, seek);
}

/** Reads the sizes first, so that bodies beyond the byte limit are never loaded. */
export function items(statements: Statements, query: ItemQuery): readonly InboxRow[] {
  const sizes = statements.all<{ readonly bytes: number }>(SIZES, { ...query });
  const limit = firstMessages(sizes, query.limit).rows.length;
  return statements.all<InboxRow>(`select id, at, once, body, event ${PAGE}`, { ...query, limit });
}
