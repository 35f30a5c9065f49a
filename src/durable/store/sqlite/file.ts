import { existsSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { StoreSetupError } from '../../../errors/stores.ts';
import { preview } from '../../../errors.ts';
import { warnProcess } from '../../../system/output.ts';
import { unwrapped } from '../typed-name.ts';

const NAME = 'sqlite';

/**
 * The absolute path of a file given as a path, a `file:` URL or a URL object.
 *
 * @throws StoreSetupError
 */
export function pathOf(file: unknown): string {
  if (file instanceof URL) return pathOfUrl(file.href, file);
  if (typeof file !== 'string' || file === '' || file.includes('\0')) throw invalid(file);
  // Refuse `:memory:`. An in-memory database is private to one connection, and each node opens its
  // own connection.
  if (file === ':memory:') {
    const problem = 'nodes cannot share a database in memory';
    throw new StoreSetupError(
      NAME,
      'invalid',
      problem,
      'Use memoryStore(), or pass the path of a file.',
    );
  }
  if (!/^file:/i.test(file)) return resolve(file);
  // SQLite resolves `file:orders.db` against the working directory, but a URL parser resolves it
  // against the root. Therefore only absolute paths are parsed as URLs.
  if (file[5] === '/') return pathOfUrl(file, file);
  const [relative = ''] = file.slice(5).split(/[?#]/);
  return resolve(decodeURIComponent(relative));
}

/** The name of the file that the commands open for a value of `--store`. */
export function nameInCommands(typed: string): string {
  const name = unwrapped(typed).replace(/^sqlite3?:(\/\/)?/i, '');
  // A shell leaves the tilde of `--store=~/shop.db` as it is.
  return name.replace(/^~(?=\/)/, () => homedir());
}

/** A quote at either end, or the URL of a database server. Other colons are part of the name. */
const MISTYPED = /^["']|["']$|^jdbc:|^(?!file:)[a-z][\w+.-]+:\/\//i;

/**
 * Refuses to create `path` if `typed` is probably not meant literally. If the file exists, an
 * application has its entities there, so this only warns if the commands would open another file.
 *
 * @throws StoreSetupError
 */
export function checkName(typed: string, path: string): void {
  const other = pathInCommands(typed);
  if ((other !== path || MISTYPED.test(typed)) && !existsSync(path)) {
    // The value is not quoted, because it may be the URL of a server, with a password.
    const problem =
      'the name of its new file has quotes or white space around it, or a prefix such as `sqlite:` or `~`';
    const hint = 'Pass sqliteStore() a plain path, such as shop.db, or a `file:` URL.';
    throw new StoreSetupError(NAME, 'invalid', problem, hint);
  }
  if (other === path || /:[^/\\]*@|password=/i.test(typed)) return;
  const reading =
    other === null ? 'refuse the same value' : `read the same value as ${JSON.stringify(other)}`;
  const message =
    `sqliteStore takes its argument literally and opens ${JSON.stringify(path)}, but commands such as \`chartmesh ls\` ${reading}. ` +
    'Pass a plain path. If the opened file already contains entities, first stop all nodes, and rename it together with its -wal and -shm files.';
  warnProcess(message, 'CHARTMESH_STORE_URL');
}

function pathInCommands(typed: string): string | null {
  try {
    return pathOf(nameInCommands(typed));
  } catch {
    return null;
  }
}

/** Checks that the folder of the database file exists. @throws StoreSetupError */
export function checkFolder(path: string): void {
  const folder = dirname(path);
  if (statSync(folder, { throwIfNoEntry: false })?.isDirectory()) return;
  const problem = `the folder ${folder} does not exist`;
  throw new StoreSetupError(NAME, 'file', problem, `Create it: mkdir -p ${JSON.stringify(folder)}`);
}

/**
 * Throws if the file is missing. SQLite would create an empty one, so a mistyped path would look
 * like a store without data.
 */
export function checkFile(path: string): void {
  if (statSync(path, { throwIfNoEntry: false })) return;
  const hint = 'Pass the path of the file in which the nodes keep their entities.';
  throw new StoreSetupError(NAME, 'file', `the file ${path} does not exist`, hint);
}

function pathOfUrl(url: string, given: unknown): string {
  try {
    return fileURLToPath(url);
  } catch (cause) {
    throw invalid(given, cause);
  }
}

function invalid(file: unknown, cause?: unknown): StoreSetupError {
  const text = file instanceof URL ? file.href : preview(file);
  const hint = 'Pass sqliteStore() a path, a `file:` URL or an open database.';
  return new StoreSetupError(NAME, 'invalid', `${text} names no file`, hint, { cause });
}
