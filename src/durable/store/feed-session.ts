/**
 * The store operations for change feeds. A feed's pending transitions are inbox rows whose `kind`
 * column holds a queue name, such as `orders/invoices`. A transition is deleted from the inbox in
 * the transaction of its handler. In the names in this file, "step" means a transition.
 */
import type { Transaction } from './transaction.ts';

/** The backlog of one feed. Each count is capped at `FEEDS.maxCounted` transitions. */
export interface FeedLag {
  readonly kind: string;
  readonly feed: string;
  readonly waiting: number;
  /** The age of the oldest counted transition, by the store's clock. */
  readonly oldestMs: number;
  /** The number of entities with a transition whose handler has failed and awaits a retry. */
  readonly heldUp: number;
}

export interface WaitingStep {
  readonly key: string;
  readonly id: number;
  /**
   * The retry state that `putBack` stored when the handler failed on this transition; null before
   * the first failure. It is kept in the inbox column `once`.
   */
  readonly note: string | null;
}

export interface FeedSession {
  /**
   * Returns every feed with a backlog, unordered, whether or not a node declares or consumes it. It
   * reads only indexes, and nearly nothing if there is no backlog.
   */
  feedLag(): Promise<readonly FeedLag[]>;
  /** The first `limit` pending transitions of each key, in the order of `keys` and then by id. */
  firstSteps(
    queue: string,
    keys: readonly string[],
    limit: number,
  ): Promise<readonly WaitingStep[]>;
  /**
   * Each entity's row lists the feeds that it writes to, in the column `feeds`. This method removes
   * `feed` from that list for one page of entities, whose keys follow `after`. The changed rows get
   * the new compare-and-swap tag `tag`, so a node that has cached the old list fails its next write
   * instead of restoring the name. Returns the next `after`, or null on the last page.
   */
  endFeed(kind: string, feed: string, after: string, tag: number): Promise<string | null>;
  /**
   * Deletes up to `DURABLE.maxCleaned` entries that the feed's handler has not yet processed, and
   * returns their number. `queue` names the kind and the feed (see `feedKindOf`).
   */
  dropSteps(queue: string): Promise<number>;
  /**
   * Starts a transaction for a feed handler. `limitMs` is the handler's timeout; the store aborts a
   * transaction that is idle for longer.
   */
  beginFeed(queue: string, limitMs: number): Promise<FeedTransaction>;
}

/**
 * The transaction of a feed handler. It accepts one call at a time, and ends with `commit` or
 * `abandon`. After any method other than `query` has failed, the caller must call `abandon`.
 */
export interface FeedTransaction {
  /** Runs a statement of the handler. `options` are further fields of a query object of `pg`. */
  query(text: string, values?: unknown[], options?: object): ReturnType<Transaction['query']>;
  /**
   * True if a handler's statement gave up waiting for a lock. A transaction can handle several
   * transitions. To avoid deadlocks, each transition after the first runs with a short lock
   * timeout. The caller must roll the affected transition back with `putBack`, and run it in a
   * transaction of its own. Only PostgreSQL sets this field.
   */
  readonly hasConflict?: boolean;
  /**
   * Tries to take a lock on the whole feed until the end of the transaction, and returns false if
   * another transaction holds it. Consumers use it to take turns after their handlers have
   * conflicted on row locks (see `hasConflict`). Only PostgreSQL has this method.
   */
  tryLockFeed?(): Promise<boolean>;
  /**
   * Returns the body of a pending transition, which leaves the inbox at the commit. Returns null if
   * another consumer has locked it or already handled it. After null, the caller must skip the
   * entity's later transitions, to preserve their order.
   *
   * `following` are the transitions that the caller expects to take next. The store may prefetch
   * and lock them. Those that are not taken stay in the inbox.
   */
  take(step: WaitingStep, following?: readonly WaitingStep[]): Promise<Uint8Array | null>;
  /**
   * Undoes the latest `take` and all queries since, so that the transition is pending again. It
   * stores `note` (the retry state) in the transition's row, and marks the row as parked: the scan
   * for new transitions then skips it, and only the scan for retries reads it.
   */
  putBack(step: WaitingStep, note: string): Promise<void>;
  commit(): Promise<void>;
  /**
   * Rolls back the whole transaction. It never rejects, and does nothing if the transaction has
   * already ended.
   */
  abandon(): Promise<void>;
}

/**
 * Splits the name of a feed's queue, such as `orders/invoices`, into kind and feed. Returns null
 * for a name without a slash, such as `orders`, which names a kind and not a queue.
 */
export function feedOfQueue(queue: string): Pick<FeedLag, 'kind' | 'feed'> | null {
  const at = queue.indexOf('/');
  return at < 0 ? null : { kind: queue.slice(0, at), feed: queue.slice(at + 1) };
}

/**
 * Measures the lag of each feed with pending transitions. `kinds` holds the values of the inbox
 * column `kind`. Names of feed queues, such as `orders/invoices`, are measured. Plain names of
 * kinds, such as `orders`, are skipped.
 */
export function lagOfQueues(
  kinds: readonly { readonly kind: string }[],
  measure: (queue: string) => Omit<FeedLag, 'kind' | 'feed'>,
): readonly FeedLag[] {
  return [...new Set(kinds.map(({ kind }) => kind))].flatMap((queue) => {
    const names = feedOfQueue(queue);
    return names === null ? [] : { ...names, ...measure(queue) };
  });
}
