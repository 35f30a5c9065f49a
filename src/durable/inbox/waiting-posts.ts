/**
 * Keeps posts that were queued in one transaction from running in the next transaction on the same
 * connection. That could happen when a `Promise.all` rejects, and the application rolls back and
 * releases its client.
 *
 * Queued posts send their statements back to back, so one of the posts finds that the transaction
 * has ended, and fails. Every post that was called before the failed statement then fails with the
 * same error. Posts of the next transaction are not affected, because they are called later, after
 * a `begin`.
 */
import type { Transaction } from '../store/transaction.ts';

export interface PostScope {
  /** The transaction through which the post must send its statements. */
  readonly tx: Transaction;
  /**
   * A post must call this after it has awaited anything other than a SQL statement. If the post
   * fails afterwards, the posts that were queued behind it during that wait fail with the same
   * error.
   */
  waited(): void;
}

export class WaitingPosts {
  readonly #failures = new WeakMap<Transaction, { through: number; error: unknown }>();
  #called = 0;

  /**
   * Registers a post in `tx`, and returns a function that runs its `work`. Call that function when
   * the earlier posts of `tx` have settled.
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
