/** One page of a backfill on SQLite. The caller's transaction keeps all other writers out. */
import { BACKFILLS } from '../../../limits/transitions.ts';
import { BACKFILL, type BackfillPage, type BackfillRecord } from '../backfill-session.ts';
import { firstRows } from '../first-rows.ts';
import { isUnmoved } from '../move-marks.ts';
import { SEND, STORE_RECEIPT } from './sql.ts';
import type { Statements } from './statements.ts';

const PROGRESS = `
select print from chartmesh_once
where cluster = :cluster and kind = :kind and key = :key and id = :id`;

const UNMOVED = `select 1 where ${isUnmoved(':cluster', ':kind')}`;

const AFTER = `
from chartmesh_entity where cluster = :cluster and kind = :kind and key > :after
order by key limit :limit`;

const SIZES = `select coalesce(length(body), 0) as bytes ${AFTER}`;
const RECORDS = `select key, body ${AFTER}`;

export function backfillPage(statements: Statements, page: BackfillPage): boolean {
  const { kind, queue, was, after, limit, fill } = page;
  const name = { kind: queue, key: BACKFILL, id: BACKFILL };
  const [stored] = statements.all<{ print: string }>(PROGRESS, name);
  if (stored && stored.print !== was) return false;
  if (statements.all(UNMOVED, { kind }).length === 0) return false;
  const sizes = statements.all<{ bytes: number }>(SIZES, { kind, after, limit });
  const { rows } = firstRows(sizes, limit, BACKFILLS.pageBytes);
  const { entries, progress } = fill(
    statements.all<BackfillRecord>(RECORDS, { kind, after, limit: rows.length }),
  );
  for (const { key, shard, body } of entries) {
    statements.run(SEND, { kind: queue, key, shard, once: null, event: null, body });
  }
  statements.run(STORE_RECEIPT, {
    ...name,
    ...progress,
    answer: progress.answer,
    born: null,
  });
  return true;
}
