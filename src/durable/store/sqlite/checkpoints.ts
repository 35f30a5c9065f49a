/**
 * Avoids SQLite's "WAL-reset bug" (sqlite.org/wal.html#walresetbug). If a commit resets the
 * write-ahead log (WAL) while a checkpoint is starting on another connection, a later checkpoint
 * skips that commit, which damages the file. So on the affected versions, the store keeps a second
 * connection in a transaction during each checkpoint. A read is enough: if it uses the WAL, no
 * commit can reset that, and otherwise it reads only the file, so the checkpoint can copy nothing.
 *
 * `wal_checkpoint(full)` would not do, because it proceeds without its lock if the lock is busy.
 * The checkpoint by which SQLite closes a file is safe, since it needs an exclusive lock.
 */
import { statSync } from 'node:fs';
import type { Connection } from './connection.ts';

/** About the size at which SQLite checkpoints by default. */
const WAL_BYTES = 4 * 2 ** 20;
/** Beyond this size a checkpoint blocks other writers, whose commits keep it from catching up. */
const BLOCKING_BYTES = 8 * WAL_BYTES;
/**
 * How far the WAL may grow beyond the store's last checkpoint before the application's connection
 * checkpoints by itself. The application may write while the store does not, or after it is closed.
 */
const SPARE_PAGES = 25_000;

/** The fix is in 3.51.3, and was backported to 3.44.6 and 3.50.7. */
export function hasWalResetBug(version: string): boolean {
  const [major, minor = 0, patch = 0] = version.split('.').map(Number);
  return major === 3 && minor <= 51 && patch < ({ 44: 6, 50: 7, 51: 3 }[minor] ?? Infinity);
}

export class Checkpoints {
  readonly #connection: Connection;
  readonly #wal: string;
  readonly #needsLock: boolean;
  /** False if SQLite checkpoints after commits, or if the application has turned that off. */
  readonly #isManual: boolean;
  /** Holds the transaction, because a connection cannot checkpoint within one of its own. */
  #locker: Connection | null = null;

  constructor(connection: Connection) {
    const [row] = connection.all<{ version: string }>('select sqlite_version() as version');
    this.#connection = connection;
    this.#wal = `${connection.file}-wal`;
    this.#needsLock =
      hasWalResetBug(row?.version ?? '') && connection.pragma('journal_mode') === 'wal';
    this.#isManual = this.#needsLock && connection.pragma('wal_autocheckpoint') !== 0;
    this.configure(connection);
  }

  /** Call it for each further connection that commits to the file. */
  configure(connection: Connection): Connection {
    // An application that has turned its own checkpoints off gets none from the store either.
    if (!this.#needsLock || (connection.isShared && !this.#isManual)) return connection;
    // SQLite truncates the WAL to this limit at each reset, so a larger file needs a checkpoint.
    connection.exec(`pragma main.journal_size_limit = ${WAL_BYTES};
      pragma wal_autocheckpoint = ${connection.isShared ? SPARE_PAGES : 0}`);
    return connection;
  }

  /** Call it after each commit. It never throws, since the commit has succeeded. */
  runIfDue(): void {
    if (this.#isManual) this.#runBeyond(WAL_BYTES);
  }

  /**
   * Checkpoints a last time, unless the files on the disk are no longer those that are open. SQLite
   * does that by itself only if no other connection has the file open.
   */
  close(isIntact = true): void {
    if (isIntact) this.#runBeyond(0);
    this.#locker?.close();
  }

  #runBeyond(bytes: number): void {
    const connection = this.#connection;
    try {
      const { size } = statSync(this.#wal);
      if (size <= bytes) return;
      if (this.#needsLock) this.#locker ??= connection.second();
      this.#checkpointIn('begin');
      // Only what has been committed meanwhile is left, so writers are not blocked for long.
      if (bytes === 0 || size > BLOCKING_BYTES) this.#checkpointIn('begin immediate');
      if (!this.#isManual || !connection.isShared) return;
      // A long read keeps the WAL from being reset, however often it is checkpointed.
      const pages = Math.ceil(size / Number(connection.pragma('page_size')));
      connection.exec(`pragma wal_autocheckpoint = ${pages + SPARE_PAGES}`);
    } catch {
      // The commits stay in the WAL. If another process has the lock, it checkpoints next.
    }
  }

  #checkpointIn(begin: string): void {
    this.#locker?.exec(begin);
    try {
      // A plain `begin` takes its lock only with the first read.
      this.#locker?.exec('pragma schema_version');
      this.#connection.pragma('wal_checkpoint(passive)');
    } finally {
      this.#locker?.exec('rollback');
    }
  }
}
