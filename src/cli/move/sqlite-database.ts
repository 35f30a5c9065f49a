/**
 * A SQLite file as the source of a move. Nodes that serve other kinds can keep writing to the file
 * between the move's transactions.
 */
import { Checkpoints } from '../../durable/store/sqlite/checkpoints.ts';
import { Connection } from '../../durable/store/sqlite/connection.ts';
import { retryWhileBusy } from '../../durable/store/sqlite/transactions.ts';
import { DURABLE } from '../../limits/durable.ts';
import type { Clock } from '../../ports.ts';
import { type SourceRow, type SourceTable, tablesIn } from '../copy/source.ts';
import { conditionOf, type Database, type Part, type Value } from './database.ts';

export class SqliteDatabase implements Database {
  readonly isPostgres = false;
  readonly #connection: Connection;
  readonly #checkpoints: Checkpoints;
  readonly #clock: Clock;
  readonly #tables: readonly SourceTable[];

  private constructor(connection: Connection, clock: Clock) {
    this.#connection = connection;
    this.#clock = clock;
    connection.exec(`pragma busy_timeout = 0; pragma main.synchronous = full`);
    this.#tables = tablesIn(connection);
    this.#checkpoints = new Checkpoints(connection);
  }

  static async use<T>(path: string, clock: Clock, use: (database: Database) => Promise<T>) {
    const patiently = <R>(work: () => R) => retryWhileBusy(clock, work, DURABLE.openTimeoutMs);
    const connection = Connection.open(path);
    try {
      const database = await patiently(() => new SqliteDatabase(connection, clock));
      return await use(database).finally(() => database.#checkpoints.close());
    } finally {
      connection.close();
    }
  }

  async query(text: string, ...values: readonly Value[]): Promise<readonly SourceRow[]> {
    const named = Object.fromEntries(values.map((value, at) => [`p${at + 1}`, value]));
    return this.#connection.rowsOrNone(text.replaceAll(/\$(?=\d)/g, ':p'), named);
  }

  read<T>(work: () => Promise<T>): Promise<T> {
    return this.#transact('begin', work);
  }

  write<T>(work: () => Promise<T>): Promise<T> {
    return this.#transact('begin immediate', work);
  }

  columnsOf(table: string): readonly string[] {
    return this.#tables.find(({ name }) => name === table)?.columns ?? [];
  }

  columnSql(_: string, column: string) {
    return { value: `"${column}"`, size: `length("${column}")` };
  }

  async remove(part: Part, rows: readonly SourceRow[]): Promise<void> {
    const fixed = Object.values(part.fixed);
    const key = part.order.map((name, at) => ` and "${name}" = $${fixed.length + at + 1}`);
    const text = `delete from ${part.table} where ${conditionOf(part)}${key.join('')}`;
    for (const row of rows) {
      await this.query(text, ...fixed, ...part.order.map((name) => row[name] ?? null));
    }
  }

  async lastMessageId(): Promise<number> {
    const [row] = await this.query(
      `select seq from sqlite_sequence where name = 'chartmesh_inbox'`,
    );
    return Number(row?.seq ?? 0);
  }

  async #transact<T>(begin: string, work: () => Promise<T>): Promise<T> {
    await retryWhileBusy(this.#clock, () => this.#connection.exec(begin), DURABLE.openTimeoutMs);
    try {
      const result = await work();
      this.#connection.exec('commit');
      this.#checkpoints.runIfDue();
      return result;
    } catch (error) {
      try {
        this.#connection.exec('rollback');
      } catch {
        // SQLite has ended the transaction itself.
      }
      throw error;
    }
  }
}
