/**
 * Keeps the posts that were queued in one transaction from running in the next transaction on the
 * same connection. For example, the application awaits several posts with `Promise.all`. At the
 * first rejection it rolls back and releases its client, while other posts are still queued.
 *
 * A connection runs statements in order, and queued posts send theirs back to back. So one of these
 * statements runs between the rollback and the next `begin`, finds no open transaction, and fails.
 * Every post that was called before that statement was sent then fails with the same error. The
 * posts of the next transaction are not affected, because they are called later, after its `begin`.
 */
import type { Transaction } from '../store/transaction.ts';

export interface PostScope {
  /** The transaction through which the post must send its statements. */
  readonly tx: Transaction;
  /**
   * A post must call this after it has awaited anything other than a SQL statement, such as the
   * reply of another node. The transaction may have ended during that wait, and more of its posts
   * may have been queued. If the post then fails, all posts of `tx` that were called up to this
   * moment fail with the same error.
   */
  waited(): void;
}

export class WaitingPosts {
  readonly #failures = new WeakMap<Transaction, { through: number; error: unknown }>();
  #called = 0;

  /**
   * Registers a post in the transaction `tx`, and returns a function that runs the post's `work`.
   * The caller must wait for the earlier posts of `tx` to settle before it calls that function.
   */
  add(tx: Transaction, work: (scope: PostScope) => Promise<void>): () => Promise<void> {
    this.#called += 1;
    const number = this.#called;
    let through = number;
    const waited = () => {
      through = this.#called;
    };
    const query: Transaction['query'] = (text, values) => {
      waited();
      return tx.query(text, values);
    };
    return async () => {
      const failure = this.#failures.get(tx);
      if (failure && number <= failure.through) throw failure.error;
      try {
        await work({ tx: { query }, waited });
      } catch (error) {
        this.#failures.set(tx, { through, error });
        throw error;
      }
    };
  }
}
