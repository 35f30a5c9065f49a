/**
 * Keeps a post that was queued in one transaction from running in the next transaction on the same
 * connection. For example, the application awaits several posts with `Promise.all`. At the first
 * rejection it rolls back and releases its client, while other posts are still queued.
 *
 * The end of the transaction is detected as follows. Queued posts send their statements back to
 * back, and a connection runs statements in order. So one of those statements runs between the
 * `rollback` and the next `begin`, and fails because no transaction is open. Every `post()` that
 * was called before that statement was sent then fails with the same error. Posts of the next
 * transaction are called later, and so run normally.
 */
import type { Transaction } from '../store/transaction.ts';

export interface PostScope {
  /** The transaction through which the post must send its statements. */
  readonly tx: Transaction;
  /**
   * A post must call this after it has awaited anything other than a SQL statement, such as another
   * node's reply. The transaction may have ended during that wait. So if this post then fails, all
   * posts on `tx` that were queued up to this call fail with it, instead of running in the
   * connection's next transaction.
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
