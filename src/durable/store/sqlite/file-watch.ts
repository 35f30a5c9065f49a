import { statSync } from 'node:fs';
import { StoreError, type StoreOutcome } from '../../../errors/stores.ts';
import type { Connection } from './connection.ts';

/**
 * Detects that the open database no longer matches the files on disk. SQLite keeps using files that
 * were deleted or replaced, and whatever it writes to them is lost at the next start.
 *
 * A second copy of the SQLite library in the same process can also cause such damage. It does not
 * see the first copy's locks, so it may delete the write-ahead log or overwrite commits.
 */
export class FileWatch {
  readonly #connection: Connection;
  readonly #file: string;
  /**
   * The device and inode of each file at startup, by path. An inode is not reused while its file is
   * open, so a file that replaces it always has a different identity.
   */
  readonly #identities: ReadonlyMap<string, string | null>;
  /**
   * The highest value that this session has seen in `chartmesh_store.commits`, which counts write
   * transactions. If a later read finds a lower value, commits were lost.
   */
  #commits = 0;
  #problem: Error | null = null;

  constructor(connection: Connection) {
    this.#connection = connection;
    this.#file = connection.file;
    // Only `stat` these files, and never open them. Closing any descriptor of a file would release
    // all locks that this process holds on that file.
    const paths = this.#file === '' ? [] : ['', '-wal', '-shm'].map((end) => this.#file + end);
    const identities = paths.map((path) => [path, identityOf(path)] as const);
    this.#identities = new Map(identities.filter(([, identity]) => identity !== null));
  }

  /**
   * Throws if a file was deleted or replaced, or commits were lost. The failure is permanent.
   *
   * @throws StoreError
   */
  check(outcome: StoreOutcome): void {
    if (this.isIntact) return;
    throw new StoreError('sqlite', 'file_changed', outcome, { cause: this.#problem });
  }

  get isIntact(): boolean {
    this.#problem ??= this.#changedFile();
    return this.#problem === null;
  }

  /**
   * Reads the commit counter in the current transaction, and throws if it has gone backwards.
   *
   * @throws StoreError
   */
  count(): number {
    const [row] = this.#connection.all<{ commits: number }>('select commits from chartmesh_store');
    const commits = row?.commits ?? 0;
    if (commits < this.#commits) {
      this.#problem = new Error(
        `${this.#file} has gone back from commit ${this.#commits} to commit ${commits}`,
      );
      this.check('undone');
    }
    this.#commits = commits;
    return commits;
  }

  /**
   * Increments the stored commit counter. Call it in every write transaction. If commits are lost
   * later, the counter goes backwards, which `count()` detects.
   */
  incrementCommits(): void {
    this.#connection.run('update chartmesh_store set commits = commits + 1');
  }

  /** Updates the expected commit counter. Call it right after a write transaction commits. */
  confirmCommit(): void {
    this.#commits += 1;
  }

  #changedFile(): Error | null {
    for (const [path, identity] of this.#identities) {
      const present = identityOf(path);
      if (present === identity) continue;
      return new Error(`${path} was ${present === null ? 'deleted or moved' : 'replaced'}`);
    }
    return null;
  }
}

export function identityOf(path: string): string | null {
  const stats = statSync(path, { bigint: true, throwIfNoEntry: false });
  return stats === undefined ? null : `${stats.dev} ${stats.ino}`;
}
