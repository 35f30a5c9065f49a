/**
 * PostgreSQL as the source or target of a move. All settings are local to short transactions, so a
 * pooler works, and no snapshot holds up the vacuum of the kinds that keep running.
 */
import { quoted } from '../../durable/store/postgres/connections.ts';
import { stateOf } from '../../durable/store/postgres/failure.ts';
import { DURABLE } from '../../limits/durable.ts';
import type { Clock } from '../../ports.ts';
import { pause } from '../../support/timers.ts';
import type { SourceRow } from '../copy/source.ts';
import {
  COLUMNS,
  type Column,
  columnsByTable,
  insertionSql,
  listsOf,
  SETTINGS,
} from '../copy/statements.ts';
import type { SqlClient } from '../copy/target.ts';
import type { Database, Part, Value } from './database.ts';
import { isStoredSql, lookUpSql } from './look-up.ts';
import { MoveError } from './move-error.ts';

/**
 * Planner settings that make `order by` determine which index is used, regardless of the table's
 * statistics. The store's own statements do the same.
 */
const BY_INDEX = `${SETTINGS}, set_config('enable_sort', 'off', true),
  set_config('enable_seqscan', 'off', true), set_config('jit', 'off', true)`;

/**
 * The wait for a table lock is short, because the statements of running nodes queue behind it, and
 * they time out after a second.
 */
const LOCK_MS = 300;
/**
 * After this idle time, the server ends the session of a command that was suspended or disconnected
 * while holding the lock.
 */
const LOCKED_IDLE_MS = 5_000;
const LOCK_ATTEMPTS = 40;
const LOCK_TIMEOUT = '55P03';

const SEQUENCE = `pg_get_serial_sequence('chartmesh_inbox', 'id')`;

export class PostgresDatabase implements Database {
  readonly isPostgres = true;
  readonly #client: SqlClient;
  readonly #schema: string | null;
  readonly #clock: Clock;
  readonly #lists = new WeakMap<readonly SourceRow[], readonly Buffer[]>();
  #columns = new Map<string, Column[]>();

  private constructor(client: SqlClient, schema: string | null, clock: Clock) {
    this.#client = client;
    this.#schema = schema === null ? null : quoted(schema);
    this.#clock = clock;
  }

  static async on(client: SqlClient, schema: string | null, clock: Clock) {
    const database = new PostgresDatabase(client, schema, clock);
    const rows = await database.read(() => database.query(COLUMNS));
    database.#columns = columnsByTable(rows.map((row) => Object.values(row)));
    return database;
  }

  async query(text: string, ...values: readonly unknown[]): Promise<readonly SourceRow[]> {
    const { rows, fields } = await this.#client.query({
      text,
      values: [...values],
      rowMode: 'array',
    });
    // A move reads millions of rows, for which `Object.fromEntries` is several times slower.
    return rows.map((cells) => {
      const row: Record<string, Value> = {};
      fields.forEach(({ name }, at) => {
        row[name] = cells[at] ?? null;
      });
      return row;
    });
  }

  read<T>(work: () => Promise<T>): Promise<T> {
    return this.#transact('repeatable read', work);
  }

  async write<T>(work: () => Promise<T>, locked?: string): Promise<T> {
    if (locked === undefined) return this.#transact('read committed', work);
    for (let attempt = 1; attempt <= LOCK_ATTEMPTS; attempt += 1) {
      try {
        return await this.#transact('read committed', async () => {
          await this.query(`set local lock_timeout = ${LOCK_MS}`);
          await this.query(`set local idle_in_transaction_session_timeout = ${LOCKED_IDLE_MS}`);
          await this.query(`lock table ${locked} in access exclusive mode`);
          return work();
        });
      } catch (error) {
        if (stateOf(error) !== LOCK_TIMEOUT) throw error;
      }
      await pause(this.#clock, DURABLE.upgradePauseMs);
    }
    const hint =
      'Wait for any running dump to finish, end long transactions, and run the command again.';
    throw new MoveError(`another transaction keeps the table ${locked} in use`, hint);
  }

  columnsOf(table: string): readonly string[] {
    return (this.#columns.get(table) ?? []).map(({ name }) => name);
  }

  columnSql(table: string, name: string) {
    const { type } = this.#column(table, name);
    const column = quoted(name);
    // `pg` would parse JSON, and round its large numbers.
    const value = type === 'jsonb' ? `${column}::text` : column;
    if (type === 'boolean') return { value: `${column}::integer`, size: '1' };
    return { value, size: /^(bytea|text|jsonb)$/.test(type) ? `octet_length(${value})` : '8' };
  }

  async remove(part: Part, rows: readonly SourceRow[]): Promise<void> {
    const key = part.order.map((name) => this.#column(part.table, name));
    await this.query(
      `delete from ${part.table}
      where ctid = any (array(select found.ctid from ${lookUpSql(part, key, 'ctid')}))`,
      ...Object.values(part.fixed),
      ...listsOf(key, rows),
    );
  }

  async lastMessageId(): Promise<number> {
    // Since PostgreSQL 18, `pg_sequence_last_value` returns null for a role without the privilege.
    const [row] = await this.query(`select nextval(${SEQUENCE}) as id`);
    return Number(row?.id);
  }

  /**
   * Takes `count` message ids out of the sequence, all above `least`, and returns the id before the
   * first. The lock waits for open transactions, so all messages with lower ids are then visible.
   */
  reserveIds(count: number, least = 0): Promise<number> {
    return this.write(async () => {
      const last = Math.max(least, await this.lastMessageId());
      await this.query(`select setval(${SEQUENCE}, $1)`, last + count);
      return last;
    }, 'chartmesh_inbox');
  }

  /** Inserts the columns that the rows have. With `skip`, a row whose key exists is left out. */
  async insert(table: string, rows: readonly SourceRow[], ifExists?: 'skip'): Promise<void> {
    const text = insertionSql(table, this.#columnsIn(table, rows));
    const onConflict = ifExists ? 'on conflict do nothing' : '';
    await this.query(`${text} ${onConflict}`, ...this.#listsOf(table, rows));
  }

  /** Whether the table has all these rows, with the same value in each column. */
  async has(part: Part, rows: readonly SourceRow[]): Promise<boolean> {
    const columns = this.#columnsIn(part.table, rows);
    const equal = columns.map(isStoredSql);
    const [row] = await this.query(
      `select count(*) filter (where ${equal.join(' and ')}) as count
      from ${lookUpSql(part, columns, '*')}`,
      ...Object.values(part.fixed),
      ...this.#listsOf(part.table, rows),
    );
    return Number(row?.count) === rows.length;
  }

  /**
   * Caches the encoded rows, because encoding is the main cost, and each page is sent twice: to
   * insert it and to verify it.
   */
  #listsOf(table: string, rows: readonly SourceRow[]): readonly Buffer[] {
    return this.#lists.getOrInsertComputed(rows, () => listsOf(this.#columnsIn(table, rows), rows));
  }

  #columnsIn(table: string, [first = {}]: readonly SourceRow[]): readonly Column[] {
    return Object.keys(first).map((name) => this.#column(table, name));
  }

  #column(table: string, name: string): Column {
    const column = this.#columns.get(table)?.find((each) => each.name === name);
    if (column) return column;
    const hint = 'Use the same chartmesh release as the nodes, or add your own column there.';
    throw new MoveError(`the target has no column ${table}.${name}`, hint);
  }

  async #transact<T>(isolation: string, work: () => Promise<T>): Promise<T> {
    await this.query(`begin isolation level ${isolation}`);
    try {
      await this.query(BY_INDEX, this.#schema);
      const result = await work();
      await this.query('commit');
      return result;
    } catch (error) {
      // If the connection is lost, the server rolls back.
      await this.query('rollback').catch(() => {});
      throw error;
    }
  }
}
