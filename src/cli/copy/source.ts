/** The SQLite file of a stopped cluster, locked against nodes while it is read. */
import { FIXED_LEASE_MS, leaseMsOf } from '../../durable/ownership/lease.ts';
import { Connection } from '../../durable/store/sqlite/connection.ts';
import type { SqliteValues } from '../../durable/store/sqlite/driver.ts';
import { openFailureOf } from '../../durable/store/sqlite/failure.ts';
import { retryWhileBusy } from '../../durable/store/sqlite/transactions.ts';
import { DURABLE } from '../../limits/durable.ts';
import type { Clock } from '../../ports.ts';
import { pause } from '../../support/timers.ts';
import { CopyError } from './copy-error.ts';

const LOOK_MS = 200;
/**
 * A page of rows ends when it reaches `PAGE_ROWS` or `PAGE_BYTES`, so memory use stays within a few
 * times the size of a page.
 */
export const PAGE_ROWS = 1_000;
const PAGE_BYTES = 4 * 1024 * 1024;

export type SourceRow = SqliteValues;

export interface SourceTable {
  readonly name: string;
  readonly columns: readonly string[];
  /** The columns of the primary key. */
  readonly key: readonly string[];
}

export class Source {
  readonly tables: readonly SourceTable[];
  readonly #connection: Connection;

  private constructor(connection: Connection) {
    this.#connection = connection;
    this.tables = tablesIn(connection);
  }

  /**
   * Changes nothing in the file.
   *
   * @throws CopyError while a node runs; StoreError
   */
  static async open(path: string, clock: Clock): Promise<Source> {
    const patiently = <T>(work: () => T) => retryWhileBusy(clock, work, DURABLE.openTimeoutMs);
    let opened: Connection | undefined;
    try {
      const connection = Connection.open(path);
      opened = connection;
      const before = await patiently(() => signsOfLife(connection));
      const checkSilence = () => {
        const fresh = signsOfLife(connection).find(({ sign }) =>
          before.every((each) => each.sign !== sign),
        );
        if (fresh === undefined) return;
        const hint = 'Stop all nodes and all programs that post events, and run the command again.';
        throw new CopyError(`the node ${fresh.node} runs on ${path}`, hint);
      };
      // A node whose event loop is blocked writes no heartbeats, but may resume its work until its
      // lease expires. So wait for the longest lease.
      const leases = before.map(({ serves }) =>
        serves === null ? FIXED_LEASE_MS : leaseMsOf({ serves: JSON.parse(serves) }),
      );
      for (let waited = 0; waited < Math.max(...leases); waited += LOOK_MS) {
        await pause(clock, LOOK_MS);
        checkSilence();
      }
      // With the write lock held, no node can start, and no program can post an event that the copy
      // would miss.
      await patiently(() => connection.exec('begin immediate'));
      checkSilence();
      return new Source(connection);
    } catch (error) {
      release(opened);
      throw error instanceof CopyError ? error : openFailureOf(error, path);
    }
  }

  /** Null in a file of format 1. */
  get storeId(): string | null {
    if (!this.tables.some(({ name }) => name === 'chartmesh_store')) return null;
    return this.#connection.all<{ id: string }>('select id from chartmesh_store')[0]?.id ?? null;
  }

  get format(): number {
    const latest = 'select max(format) as format from chartmesh_format';
    return this.#connection.all<{ format: number }>(latest)[0]?.format ?? 1;
  }

  /**
   * The highest id that a message has ever had. Ids must not be reused, because dead letters keep
   * the ids of their messages.
   */
  get lastMessageId(): number {
    if (this.storeId === null) return 0;
    const last = `select seq from sqlite_sequence where name = 'chartmesh_inbox'`;
    return this.#connection.all<{ seq: number }>(last)[0]?.seq ?? 0;
  }

  count({ name }: SourceTable): number {
    const [row] = this.#connection.all<{ rows: number }>(
      `select count(*) as "rows" from "${name}"`,
    );
    return row?.rows ?? 0;
  }

  *pages({ name, columns, key }: SourceTable): Generator<readonly SourceRow[]> {
    const order = key.map((column) => `"${column}"`).join(', ');
    const size = columns.map((column) => `coalesce(length("${column}"), 0)`).join(' + ');
    const later = `where (${order}) > (${key.map((_, at) => `:k${at}`).join(', ')})`;
    for (let after: SqliteValues | null = null; ;) {
      const rest: string = `from "${name}" ${after ? later : ''} order by ${order} limit :limit`;
      const sizes = this.#connection.all<{ size: number }>(`select ${size} as size ${rest}`, {
        ...after,
        limit: PAGE_ROWS,
      });
      const limit = rowsInPage(sizes.map((row) => row.size));
      const rows: readonly SourceRow[] = this.#connection.all(`select * ${rest}`, {
        ...after,
        limit,
      });
      const last = rows.at(-1);
      if (last === undefined) return;
      after = Object.fromEntries(key.map((column, at) => [`k${at}`, last[column] ?? null]));
      yield rows;
    }
  }

  close(): void {
    release(this.#connection);
  }
}

/** Given the sizes of the next rows, returns how many of them belong in the next page. */
export function rowsInPage(sizes: readonly number[]): number {
  let [rows, bytes] = [0, 0];
  for (; rows < sizes.length && bytes < PAGE_BYTES; rows += 1) bytes += sizes[rows] ?? 0;
  return rows;
}

function release(connection: Connection | undefined): void {
  try {
    connection?.exec('rollback');
  } catch {
    // The lock was not taken yet.
  }
  connection?.close();
}

/**
 * Lists the tables whose names begin with `chartmesh_`. The other tables of the file belong to the
 * application.
 */
export function tablesIn(connection: Connection): readonly SourceTable[] {
  const named = `select name from sqlite_schema
    where type = 'table' and name glob 'chartmesh_*' and name not glob '*[^a-z0-9_]*' order by name`;
  return connection.all<{ name: string }>(named).map(({ name }) => {
    const columns = connection.all<{ name: string; pk: number }>(`pragma table_info(${name})`);
    const key = columns.filter(({ pk }) => pk > 0).sort((a, b) => a.pk - b.pk);
    return { name, columns: columns.map((each) => each.name), key: key.map((each) => each.name) };
  });
}

/**
 * Reads the latest heartbeat (`sign`) of each node that has not shut down cleanly. For a running
 * node, it changes every second.
 */
function signsOfLife(connection: Connection) {
  const names = tablesIn(connection).map(({ name }) => name);
  const statements = {
    chartmesh_life: `select name as node, life || ' ' || beat as sign, serves from chartmesh_life where not gone`,
    chartmesh_node: `select id as node, uid || ' ' || seen as sign, null as serves from chartmesh_node`,
  };
  return Object.entries(statements).flatMap(([table, text]) =>
    names.includes(table)
      ? connection.all<{ node: string; sign: string; serves: string | null }>(text)
      : [],
  );
}
