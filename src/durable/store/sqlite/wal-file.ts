import { type FileHandle, open } from 'node:fs/promises';
import { DURABLE } from '../../../limits/durable.ts';
import type { Clock } from '../../../ports.ts';
import type { Connection } from './connection.ts';
import { failure, failureOf } from './failure.ts';

/**
 * Flushes the write-ahead log (WAL) to disk asynchronously. SQLite would fsync during the commit,
 * which would hold the file lock and block the event loop until the disk responds.
 */
export class WalFile {
  readonly #file: FileHandle;
  readonly #clock: Clock;
  readonly #connection: Connection;
  /**
   * The value of `pragma data_version` that `detectCommits` last saw. SQLite changes that pragma
   * whenever another connection commits.
   */
  #version: unknown;
  #commits = 0;
  /**
   * The latest fsync deadline that any write has asked for, in ms on the monotonic clock. No caller
   * times out before then, because a small write may be queued behind the slow fsync of a large
   * one.
   */
  #deadlineMs = 0;
  /** True if this session may have read commits that have not been flushed to disk yet. */
  #needsSync = false;
  /**
   * Settles when the latest fsync ends. After one failure it rejects forever, because a later fsync
   * could succeed although the earlier data was lost.
   */
  #synced: Promise<void> = Promise.resolve();
  /**
   * The fsync that is queued behind the running one, or null. New callers can share it: it has not
   * started, so it will cover everything that they have committed.
   */
  #next: Promise<void> | null = null;

  private constructor(file: FileHandle, clock: Clock, connection: Connection) {
    this.#file = file;
    this.#clock = clock;
    this.#connection = connection;
  }

  /**
   * Opens the database's WAL file. Returns null if the database is not in WAL mode, as on a file
   * system that does not support that mode. SQLite then flushes commits itself.
   */
  static async open(connection: Connection, clock: Clock): Promise<WalFile | null> {
    if (connection.pragma('journal_mode') !== 'wal') return null;
    // Stop SQLite from flushing each commit, since this class does that. With
    // `synchronous = normal`, SQLite flushes only at a checkpoint, before it reuses the WAL. A
    // connection that the application has opened (`isShared`) keeps its own setting. On macOS, the
    // flush of a checkpoint reaches the disk only with `checkpoint_fullfsync`.
    if (!connection.isShared) connection.exec(`pragma main.synchronous = normal`);
    connection.exec('pragma checkpoint_fullfsync = on');
    const file = await open(`${connection.file}-wal`, 'r+');
    try {
      // The permission model of Node.js disables fsync. Fail now, and not after the first commit.
      if (process.permission) await file.datasync();
    } catch (error) {
      await file.close();
      throw error;
    }
    return new WalFile(file, clock, connection);
  }

  /**
   * Detects commits by other writers, so that the next call of `synced` flushes them to disk.
   * SQLite makes commits visible before they are flushed, so a power loss could otherwise undo data
   * that this process has already read and used in a reply. Call this method in each transaction,
   * before `sync` or `synced`.
   *
   * `pragma data_version` changes only with commits on other connections. Another store session may
   * share this connection, so the caller also passes `commits`, the stored count of write
   * transactions.
   */
  detectCommits(commits: number): void {
    const version = this.#connection.pragma('data_version');
    if (version === this.#version && commits === this.#commits) return;
    this.#version = version;
    this.#commits = commits;
    this.#needsSync = true;
  }

  /**
   * Flushes everything committed so far to disk. `limitMs` extends the timeout for a large write;
   * the timeout is never shorter than `DURABLE.statementTimeoutMs`.
   *
   * @throws StoreError
   */
  sync(limitMs = 0): Promise<void> {
    this.#deadlineMs = Math.max(this.#deadlineMs, this.#clock.now() + limitMs);
    this.#needsSync = false;
    this.#next ??= this.#synced.then(() => {
      this.#next = null;
      return this.#file.datasync();
    });
    this.#synced = this.#next;
    return this.synced();
  }

  /** Resolves once everything that this process has read is flushed to disk. @throws StoreError */
  synced(): Promise<void> {
    if (this.#needsSync) return this.sync();
    return new Promise((resolve, reject) => {
      const onTimeout = () => reject(failure('timeout', 'unknown'));
      const remainingMs = this.#deadlineMs - this.#clock.now();
      const timer = this.#clock.setTimeout(
        onTimeout,
        Math.max(remainingMs, DURABLE.statementTimeoutMs),
      );
      this.#synced
        .then(resolve, (error) => reject(failureOf(error, 'unknown')))
        .finally(() => this.#clock.clearTimeout(timer));
    });
  }

  async close(): Promise<void> {
    await this.synced().catch(() => {});
    await this.#file.close();
  }
}
