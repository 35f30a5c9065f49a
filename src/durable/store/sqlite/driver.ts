import { MissingPackageError } from '../../../errors/sharding.ts';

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

type DatabaseClass = new (file: string) => SqliteDatabase;

export interface Driver {
  readonly name: 'node:sqlite' | 'better-sqlite3' | 'libsql';
  readonly Database: DatabaseClass;
}

/**
 * Loads `node:sqlite` if it is available, and otherwise the first installed package. `libsql` comes
 * last because it bundles the oldest SQLite. If no driver is found, the error recommends `libsql`
 * anyway, because it installs without a compiler.
 *
 * @throws MissingPackageError
 */
export async function loadDriver(): Promise<Driver> {
  // `node:sqlite` is missing before Node.js 22.5, and needs a flag before 22.13.
  const builtIn = classIn(process.getBuiltinModule?.('node:sqlite'), 'DatabaseSync');
  if (builtIn !== null) return { name: 'node:sqlite', Database: builtIn };
  const better = classIn(await importBetterSqlite(), 'default');
  if (better !== null) return { name: 'better-sqlite3', Database: better };
  const libsql = classIn(await importLibsql(), 'default');
  if (libsql === null) throw new MissingPackageError('libsql');
  return { name: 'libsql', Database: libsql };
}

async function importBetterSqlite(): Promise<unknown> {
  // Keep the import inside a `try` block: only there does Turbopack, the bundler of Next.js, accept
  // that the package may be missing.
  try {
    // @ts-expect-error: an optional package, whose types need not be installed either.
    return await import('better-sqlite3');
  } catch {
    return null;
  }
}

/** Imports the optional package `libsql`. @throws MissingPackageError */
async function importLibsql(): Promise<unknown> {
  try {
    // biome-ignore lint/suspicious/noTsIgnore: the types are there only with the optional package.
    // @ts-ignore
    return await import('libsql');
  } catch (cause) {
    throw new MissingPackageError('libsql', { cause });
  }
}

/** Opens a database file with the first available driver. @throws MissingPackageError */
export async function openDatabase(file: string): Promise<SqliteDatabase> {
  const { Database } = await loadDriver();
  return new Database(file);
}

export function isDatabase(value: unknown): value is SqliteDatabase {
  const has = (name: string) => typeof fieldOf(value, name) === 'function';
  return has('exec') && has('prepare') && has('close');
}

export function fieldOf(value: unknown, name: string): unknown {
  return typeof value === 'object' && value !== null ? Reflect.get(value, name) : undefined;
}

function classIn(module: unknown, name: string): DatabaseClass | null {
  const found = fieldOf(module, name);
  return isDatabaseClass(found) ? found : null;
}

function isDatabaseClass(value: unknown): value is DatabaseClass {
  return typeof value === 'function' && isDatabase(value.prototype);
}
