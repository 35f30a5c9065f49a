import { isAnyArrayBuffer } from 'node:util/types';
import { LRUCache } from 'lru-cache';
import type { Driver, SqliteDatabase, SqliteStatement, SqliteValues } from './driver.ts';

/**
 * The value to bind for an empty blob. It is a zero-length view of a one-byte buffer, because on
 * Node.js 22, `node:sqlite` binds `new Uint8Array(0)` as null.
 */
const NO_BYTES = new Uint8Array(1).subarray(1);

/**
 * Size of the prepared statement cache. All statements of the store fit; the limit exists because
 * feed handlers may generate any number of statements.
 */
const MAX_PREPARED = 200;

export function blobOf(bytes: Uint8Array | null): Uint8Array | null {
  return bytes?.length === 0 ? NO_BYTES : bytes;
}

/** Wraps a database to hide the differences between drivers, and caches prepared statements. */
export class Connection {
  /**
   * The schema name of the database file on this connection: `main`, or `entities` if the file is
   * attached (see `open`). Pragmas and `create` statements need it as a prefix.
   */
  readonly schema: string;
  /**
   * True if the application opened the database. The application then shares the connection with
   * the store, and is responsible for closing it.
   */
  readonly isShared: boolean;
  readonly #database: SqliteDatabase;
  readonly #prepared = new LRUCache<string, SqliteStatement>({ max: MAX_PREPARED });

  private constructor(database: SqliteDatabase, schema: string, isShared: boolean) {
    this.#database = database;
    this.schema = schema;
    this.isShared = isShared;
  }

  static share(database: SqliteDatabase): Connection {
    return new Connection(database, 'main', true);
  }

  static open({ name, Database }: Driver, file: string): Connection {
    if (name !== 'libsql') return new Connection(new Database(file), 'main', false);
    // `libsql` keeps its main file open even after `close`, until all statements have been
    // garbage-collected. So use an in-memory main database and attach the file to it: `detach`
    // closes an attached file immediately.
    const connection = new Connection(new Database(':memory:'), 'entities', false);
    try {
      connection.run('attach :file as entities', { file });
    } catch (error) {
      connection.#database.close();
      throw error;
    }
    return connection;
  }

  /**
   * Opens another connection to the same file, with the same driver and no busy timeout. An
   * in-memory database cannot have a second connection, so this connection is returned instead.
   */
  second(): Connection {
    const { file } = this;
    if (file === '') return this;
    const database: SqliteDatabase = Reflect.construct(this.#database.constructor, [file]);
    const second = new Connection(database, 'main', false);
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
    const [row = {}] = this.all<object>(`pragma ${this.schema}.${name}`);
    return Object.values(row)[0];
  }

  /** The path of the file, with symbolic links resolved. Empty for an in-memory database. */
  get file(): string {
    const files = this.all<{ name: string; file: string }>('pragma database_list');
    return files.find(({ name }) => name === this.schema)?.file ?? '';
  }

  /** Closes the database, unless it is shared with the application. */
  close(): void {
    if (this.isShared) return;
    try {
      if (this.schema !== 'main') this.exec(`detach ${this.schema}`);
    } finally {
      this.#database.close();
    }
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
