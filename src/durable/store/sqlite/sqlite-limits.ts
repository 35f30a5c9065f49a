/**
 * Reads and writes the table `chartmesh_limit`, through which the nodes share the concurrency and
 * rate limits of steps. It has one row for each `limit()`, and is created on first use.
 */
import type { LimitRow, LimitSwap } from '../limit-session.ts';
import type { Connection } from './connection.ts';
import { hasTable } from './schema.ts';
import type { Statements } from './statements.ts';

const TABLE = 'chartmesh_limit';

const CREATE = `
create table if not exists ${TABLE} (
  cluster text not null, name text not null, tag integer not null, body blob not null,
  primary key (cluster, name)
)`;

const NOW = `select cast((julianday('now') - 2440587.5) * 86400000 as integer) as now`;

const READ = 'select tag, body from chartmesh_limit where cluster = :cluster and name = :name';

const SWAP = `
insert into chartmesh_limit (cluster, name, tag, body) values (:cluster, :name, :tag, :body)
on conflict (cluster, name) do update set tag = :tag, body = :body where tag = :was`;

export class SqliteLimits {
  readonly #connection: Connection;
  readonly #statements: Statements;

  constructor(connection: Connection, statements: Statements) {
    this.#connection = connection;
    this.#statements = statements;
  }

  read(name: string): LimitRow {
    const exists = hasTable(this.#connection, TABLE);
    const [row] = exists ? this.#statements.all<Omit<LimitRow, 'now'>>(READ, { name }) : [];
    const [time] = this.#connection.all<Pick<LimitRow, 'now'>>(NOW);
    return { tag: row?.tag ?? null, body: row?.body ?? null, now: time?.now ?? 0 };
  }

  swap(swap: LimitSwap): LimitRow {
    const connection = this.#connection;
    if (!hasTable(connection, TABLE)) connection.exec(CREATE);
    this.#statements.run(SWAP, { ...swap });
    return this.read(swap.name);
  }
}
