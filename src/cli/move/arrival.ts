/**
 * Performs the writes of one run of `move` to the target database. Each write fails once another
 * run of the command has taken over the move.
 */
import type { SourceRow } from '../copy/source.ts';
import type { Part } from './database.ts';
import { type Mark, swapMark } from './marks.ts';
import { MoveError } from './move-error.ts';
import { pagesOf, partsIn, type Subject } from './parts.ts';
import type { PostgresDatabase } from './postgres-database.ts';

export class Arrival {
  readonly database: PostgresDatabase;
  readonly #subject: Subject;
  #mark: Mark;

  /** `mark` is the record of the move's progress that is currently stored in the target. */
  constructor(database: PostgresDatabase, subject: Subject, mark: Mark) {
    this.database = database;
    this.#subject = subject;
    this.#mark = mark;
  }

  get mark(): Mark {
    return this.#mark;
  }

  /** Runs `work` in a transaction that also stores `progress` in the mark. */
  async write<T>(work: () => Promise<T>, progress: Partial<Mark> = {}): Promise<T> {
    const mark = { ...this.#mark, ...progress };
    const result = await this.database.write(async () => {
      await swapMark(this.database, this.#subject, this.#mark, mark);
      return work();
    });
    this.#mark = mark;
    return result;
  }

  /**
   * Resolves once the target has committed exactly these rows.
   *
   * @throws MoveError
   */
  place(part: Part, rows: readonly SourceRow[], progress?: Partial<Mark>): Promise<void> {
    return this.write(async () => {
      await this.database.insert(part.table, rows, 'skip');
      await this.#verify(part, rows);
    }, progress);
  }

  /**
   * Like `place`, but faster if the target already contains the rows.
   *
   * @throws MoveError
   */
  confirm(part: Part, rows: readonly SourceRow[]): Promise<void> {
    return this.write(() => this.#verify(part, rows));
  }

  /** Replaces the rows if any of them is missing or differs. */
  async #verify(part: Part, rows: readonly SourceRow[]): Promise<void> {
    const { database } = this;
    if (await database.has(part, rows)) return;
    await database.remove(part, rows);
    await database.insert(part.table, rows);
    if (await database.has(part, rows)) return;
    throw new MoveError(
      `the rows of ${part.table} in the target differ from those in the source`,
      'Look for triggers and policies on that table in the target, and run the command again.',
    );
  }

  /** Deletes what an earlier attempt has copied, in all tables or in one. */
  async clear(table?: string): Promise<void> {
    const { database } = this;
    for (const part of await partsIn(database, this.#subject)) {
      if (table !== undefined && part.table !== table) continue;
      for await (const rows of pagesOf(database, part)) {
        await this.write(() => database.remove(part, withoutPostReceipts(part, rows)));
      }
    }
  }
}

/**
 * The receipt of a post stays in the database that has taken the post, until it expires. Otherwise
 * a retry of that post would insert its message again.
 */
export function withoutPostReceipts({ table }: Part, rows: readonly SourceRow[]) {
  return table === 'chartmesh_once' ? rows.filter(({ id }) => !`${id}`.startsWith('post ')) : rows;
}
