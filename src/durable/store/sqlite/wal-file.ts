import { type FileHandle, open } from 'node:fs/promises';
import { DURABLE } from '../../../limits.ts';
import type { Clock } from '../../../ports.ts';
import type { Connection } from './connection.ts';
import { failure, failureOf } from './failure.ts';

/**
 * Brings committed transactions to the disk. SQLite itself would do it during the commit: the
 * process would hold the lock of the file for as long as the disk takes, and its event loop would
 * stand still.
 */
export class WalFile {
  readonly #file: FileHandle;
  readonly #clock: Clock;
  readonly #connection: Connection;
  /** What the latest `look` has seen. */
  #version: unknown;
  #commits = 0;
  /** The end of the time limit of a large write. Others wait as long, as they wait behind it. */
  #patientUntilMs = 0;
  /** This process has read commits of others, which may not be on the disk yet. */
  #isBehind = false;
  /**
   * Ends with the latest sync. Rejects for ever after a failure: the next sync could succeed
   * without the data that the disk has refused.
   */
  #synced: Promise<void> = Promise.resolve();
  /** Has not begun, so it will include whatever is committed now. */
  #next: Promise<void> | null = null;

  private constructor(file: FileHandle, clock: Clock, connection: Connection) {
    this.#file = file;
    this.#clock = clock;
    this.#connection = connection;
  }

  /** Null for a file system on which SQLite has no such file: then SQLite keeps the disk up. */
  static async open(connection: Connection, clock: Clock): Promise<WalFile | null> {
    if (connection.pragma('journal_mode') !== 'wal') return null;
    // A checkpoint still waits for the disk before the file is used anew. macOS needs the second
    // setting for that. The commits of the application stay as safe as it has chosen.
    if (!connection.isShared) connection.exec(`pragma ${connection.schema}.synchronous = normal`);
    connection.exec('pragma checkpoint_fullfsync = on');
    return new WalFile(await open(`${connection.file}-wal`, 'r+'), clock, connection);
  }

  /**
   * Notes commits of other processes. SQLite shows them before they are on the disk, and a loss of
   * power would take back what this process has answered from them. To be called within each
   * transaction, before `sync` or `synced`. `commits` is the count of `FileWatch`, which also shows
   * the commits of other sessions on the same connection.
   */
  look(commits: number): void {
    const version = this.#connection.pragma('data_version');
    if (version === this.#version && commits === this.#commits) return;
    this.#version = version;
    this.#commits = commits;
    this.#isBehind = true;
  }

  /** Resolves once all that is committed by now is on the disk. @throws StoreError */
  sync(limitMs = 0): Promise<void> {
    this.#patientUntilMs = Math.max(this.#patientUntilMs, this.#clock.now() + limitMs);
    this.#isBehind = false;
    this.#next ??= this.#synced.then(() => {
      this.#next = null;
      return this.#file.datasync();
    });
    this.#synced = this.#next;
    return this.synced();
  }

  /** Resolves once all that this process has read is on the disk. @throws StoreError */
  synced(): Promise<void> {
    if (this.#isBehind) return this.sync();
    return new Promise((resolve, reject) => {
      const late = () => reject(failure('timeout', 'unknown'));
      const patienceMs = this.#patientUntilMs - this.#clock.now();
      const timer = this.#clock.setTimeout(late, Math.max(patienceMs, DURABLE.statementTimeoutMs));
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
