import { isAnyArrayBuffer } from 'node:util/types';
import { LRUCache } from 'lru-cache';
import {
  openDatabase,
  type SqliteDatabase,
  type SqliteStatement,
  type SqliteValues,
} from './driver.ts';

/**
 * Size of the prepared statement cache. All statements of the store fit; the limit exists because
 * feed handlers may generate any number of statements.
 */
const MAX_PREPARED = 200;

export type Begin = 'begin' | 'begin immediate';

/** Wraps a database to hide the differences between drivers, and caches prepared statements. */
export class Connection {
  /**
   * True if the application opened the database. The application then shares the connection with
   * the store, and is responsible for closing it.
   */
  readonly isShared: boolean;
  readonly #database: SqliteDatabase;
  readonly #prepared = new LRUCache<string, SqliteStatement>({ max: MAX_PREPARED });

  private constructor(database: SqliteDatabase, isShared: boolean) {
    this.#database = database;
    this.isShared = isShared;
  }

  static share(database: SqliteDatabase): Connection {
    return new Connection(database, true);
  }

  static open(file: string): Connection {
    return new Connection(openDatabase(file), false);
  }

  /**
   * Opens another connection to the same file, with the same driver and no busy timeout. An
   * in-memory database cannot have a second connection, so this connection is returned instead.
   */
  second(): Connection {
    const { file } = this;
    if (file === '') return this;
    const database: SqliteDatabase = Reflect.construct(this.#database.constructor, [file]);
    const second = new Connection(database, false);
    try {
      second.exec(`pragma busy_timeout = 0; pragma foreign_keys = ${this.pragma('foreign_keys')}`);
      second.exec('pragma synchronous = normal; pragma checkpoint_fullfsync = on');
    } catch (error) {
      second.close();
      throw error;
    }
    return second;
  }

  exec(script: string): void {
    this.#database.exec(script);
  }

  /**
   * Starts a transaction, or fails as busy while the application has an unfinished write on this
   * connection, such as an iterator over `update ... returning`. `begin` alone would include that
   * write, so that a rollback would undo it, but SQLite refuses a savepoint then.
   */
  begin(statement: Begin): void {
    this.exec(this.isShared ? `savepoint chartmesh; release chartmesh; ${statement}` : statement);
  }

  /** Returns the number of changed rows. */
  run(text: string, values: SqliteValues = {}): number {
    return Number(this.#prepare(text).run(values).changes);
  }

  /** Returns all result rows. `Row` must match the selected columns; this is not checked. */
  all<Row>(text: string, values: SqliteValues = {}): readonly Row[] {
    return this.#prepare(text).all(values).map(plainRow) as Row[];
  }

  /** Runs any statement, and returns an empty array if it is not one that produces rows. */
  rowsOrNone<Row>(text: string, values: SqliteValues): readonly Row[] {
    if (this.#prepare(text).reader !== false) return this.all(text, values);
    this.run(text, values);
    return [];
  }

  /** Returns the current value of a pragma. */
  pragma(name: string): unknown {
    const [row = {}] = this.all<object>(`pragma main.${name}`);
    return Object.values(row)[0];
  }

  /** The path of the file, with symbolic links resolved. Empty for an in-memory database. */
  get file(): string {
    const files = this.all<{ name: string; file: string }>('pragma database_list');
    return files.find(({ name }) => name === 'main')?.file ?? '';
  }

  /** Closes the database, unless it is shared with the application. */
  close(): void {
    if (!this.isShared) this.#database.close();
  }

  #prepare(text: string): SqliteStatement {
    const known = this.#prepared.get(text);
    if (known !== undefined) return known;
    const statement = this.#database.prepare(text);
    statement.setAllowBareNamedParameters?.(true);
    statement.setReturnArrays?.(false);
    this.#prepared.set(text, statement);
    return statement;
  }
}

/**
 * Normalizes a row across drivers: `node:sqlite` rows have no prototype, `libsql` returns blobs as
 * ArrayBuffers, and the application may have enabled bigint for all integers.
 */
function plainRow(row: unknown): unknown {
  const plain: Record<string, unknown> = Object.assign({}, row);
  for (const name in plain) {
    const value = plain[name];
    if (typeof value === 'bigint') plain[name] = Number(value);
    else if (typeof value === 'object' && isAnyArrayBuffer(value))
      plain[name] = new Uint8Array(value);
  }
  return plain;
}
