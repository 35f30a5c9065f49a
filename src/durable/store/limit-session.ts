/**
 * The store operations behind `limit()`, a concurrency or rate limit that all nodes share. The
 * state of each limit is one row, which any node may replace by compare-and-swap.
 */
import { StoreSetupError } from '../../errors/stores.ts';

export interface LimitRow {
  /** The compare-and-swap tag. It is null, like `body`, if the limit has no row. */
  readonly tag: number | null;
  readonly body: Uint8Array | null;
  /** The store's wall-clock time during the statement, rounded down to whole ms. */
  readonly now: number;
}

export interface LimitSwap {
  readonly name: string;
  /** The compare-and-swap tag that the row must still have; null if the caller has found no row. */
  readonly was: number | null;
  readonly tag: number;
  readonly body: Uint8Array;
}

/**
 * The operations on the rows of `limit()`. Both create their table if it is missing, and may reject
 * with `StoreSetupError`.
 */
export interface LimitSession {
  readLimit(name: string): Promise<LimitRow>;
  /**
   * Replaces the limit's row if it still has the tag `was`. Returns the row as it is afterwards,
   * which has the new tag if it was replaced.
   */
  swapLimit(swap: LimitSwap): Promise<LimitRow>;
}

/**
 * Stand-ins for the store operations behind `limit()`. They are used if the application wraps a
 * store in code written for an earlier release, which does not forward these operations. Each
 * rejects with an error that says what to add.
 */
export function missingLimitSession(store: string): LimitSession {
  const problem = 'its sessions lack the operations of limit()';
  const hint =
    'If you wrap the store, forward readLimit and swapLimit too. Steps with a limit wait until then.';
  const refuse = () => Promise.reject(new StoreSetupError(store, 'invalid', problem, hint));
  return { readLimit: refuse, swapLimit: refuse };
}
