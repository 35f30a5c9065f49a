/**
 * The values of named parameters, keyed without the colon: `{ key }` for `:key`. The store names
 * its parameters because `better-sqlite3` does not support numbered ones.
 */
export type SqliteValues = Readonly<Record<string, string | number | bigint | null | Uint8Array>>;

/** The statement API that `node:sqlite`, `better-sqlite3` and `libsql` have in common. */
export interface SqliteStatement {
  run(values: SqliteValues): { readonly changes: number | bigint };
  all(values: SqliteValues): readonly unknown[];
  /**
   * `better-sqlite3` sets this to false for a statement without a result set, such as a plain
   * `update`. Its `all()` throws for such a statement.
   */
  readonly reader?: boolean;
  /**
   * Only `node:sqlite` has these two setters. The store uses them to override options that the
   * application may have set on the database.
   */
  setAllowBareNamedParameters?(isAllowed: boolean): unknown;
  setReturnArrays?(isEnabled: boolean): unknown;
}

/** An open database of `node:sqlite`, `better-sqlite3` or `libsql`. */
export interface SqliteDatabase {
  exec(script: string): unknown;
  prepare(text: string): SqliteStatement;
  close(): unknown;
}

/** Loads `node:sqlite` only now, so that a program with another store does not pay for it. */
export function openDatabase(file: string): SqliteDatabase {
  const { DatabaseSync } = process.getBuiltinModule('node:sqlite');
  return new DatabaseSync(file);
}

export function isDatabase(value: unknown): value is SqliteDatabase {
  const has = (name: string) => typeof fieldOf(value, name) === 'function';
  return has('exec') && has('prepare') && has('close');
}

export function fieldOf(value: unknown, name: string): unknown {
  return typeof value === 'object' && value !== null ? Reflect.get(value, name) : undefined;
}
