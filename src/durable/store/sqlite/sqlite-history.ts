/**
 * The entity histories of one cluster. The `revision` column holds a transition's sequence number
 * (`seq`).
 *
 * The table also has one special row per kind, which stores how long that kind's history is kept.
 * In that row, `kind` is empty, `key` is the kind's name, and `at` is the retention period in ms.
 */
import { DURABLE } from '../../../limits/durable.ts';
import type { HistoryQuery, HistoryRow } from '../entity-store.ts';
import { firstRows } from '../first-rows.ts';
import type { CleanTally } from '../retention-session.ts';
import { direction } from '../search-sql.ts';
import type { Statements } from './statements.ts';

const ADD = `
insert or replace into chartmesh_history (cluster, kind, key, born, revision, at, body)
values (:cluster, :kind, :key, :born, :seq, :at, :body)`;

/**
 * Builds the clauses that select one page of an entity's history. The unary `+` in `+at` stops
 * SQLite from using the index on `at`, which would scan the history of the whole kind.
 */
const page = (descending = false) => `
from chartmesh_history
where cluster = :cluster and kind = :kind and key = :key
  and revision ${descending ? '<' : '>'} :after and +at >= :since
  and born = (
    select born from chartmesh_entity
    where cluster = :cluster and kind = :kind and key = :key and body is not null)
order by revision ${direction(descending)} limit :limit`;

const KEEP = `
insert into chartmesh_history (cluster, kind, key, born, revision, at, body)
values (:cluster, '', :kind, 0, 0, :keepMs, x'')
on conflict (cluster, kind, key, born, revision) do update set at = :keepMs where at <> :keepMs`;

const KEPT = `
select key as kind, at as keepMs from chartmesh_history where cluster = :cluster and kind = ''`;

const CLEAN = `
delete from chartmesh_history where rowid in (
  select rowid from chartmesh_history indexed by chartmesh_history_at
  where cluster = :cluster and kind = :kind and at < :before order by at limit :limit
)`;

export class SqliteHistory {
  readonly #statements: Statements;

  constructor(statements: Statements) {
    this.#statements = statements;
  }

  add(kind: string, key: string, born: number, { seq, at, body }: HistoryRow): void {
    this.#statements.run(ADD, { kind, key, born, seq, at, body });
  }

  /**
   * Reads a page of history. It reads the row sizes first, so that bodies beyond the byte limit are
   * never loaded.
   */
  read(query: HistoryQuery): readonly HistoryRow[] {
    const { kind, key, after, since, limit, maxBytes } = query;
    const rows = page(query.descending);
    const values = { kind, key, after, since, limit };
    const sizes = this.#statements.all<{ bytes: number }>(
      `select length(body) as bytes ${rows}`,
      values,
    );
    return this.#statements.all(`select revision as seq, at, body ${rows}`, {
      ...values,
      limit: firstRows(sizes, limit, maxBytes).rows.length,
    });
  }

  keep(kind: string, keepMs: number): void {
    this.#statements.run(KEEP, { kind, keepMs });
  }

  /** Deletes expired history, and returns the number of deleted rows. */
  clean(now: number, tally?: CleanTally): number {
    let limit: number = DURABLE.maxCleaned;
    for (const { kind, keepMs } of this.#statements.all<{ kind: string; keepMs: number }>(KEPT)) {
      const count = this.#statements.run(CLEAN, { kind, before: Math.floor(now) - keepMs, limit });
      tally?.(kind, 'history', count);
      limit -= count;
    }
    return DURABLE.maxCleaned - limit;
  }
}
