/**
 * Keeps the posts that wait in a transaction out of the next one on the same connection. When a
 * `Promise.all` rejects, the program rolls back and releases its client while posts still wait.
 *
 * Waiting posts send their statements without a pause, so one of them meets the end of the
 * transaction, and fails. All posts that were called before its last statement fail with it. A post
 * of the next transaction is called later, since it follows a `begin`.
 */
import type { Transaction } from '../store/transaction.ts';

export interface Turn {
  /** For the statements of the post. */
  readonly tx: Transaction;
  /** The post has waited for something else than a statement. */
  waited(): void;
}

export class WaitingPosts {
  readonly #failures = new WeakMap<Transaction, { through: number; error: unknown }>();
  #called = 0;

  /** The result runs the work. Call it when the earlier posts of `tx` have ended. */
  add(tx: Transaction, work: (turn: Turn) => Promise<void>): () => Promise<void> {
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
