/**
 * On SQLite, the transaction of a feed handler blocks all other writes to the store. A call from
 * that handler which waits for the store would deadlock. This module detects such calls.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { FeedError } from '../../errors/feeds.ts';

interface Locking {
  readonly queue: string;
}

const context = new AsyncLocalStorage<Locking>();
const running = new Set<Locking>();

/**
 * Runs `work`, a feed handler whose transaction holds the store's write lock. Until the promise of
 * `work` settles, `checkMayWait` throws in any code that `work` has started. Afterwards, such code
 * may use the store again. `work` must not hang, because nothing else ends this restriction.
 */
export async function whileLocking<Result>(
  queue: string,
  work: () => Promise<Result>,
): Promise<Result> {
  const locking = { queue };
  running.add(locking);
  try {
    return await context.run(locking, work);
  } finally {
    running.delete(locking);
  }
}

/**
 * Throws if the caller runs inside a feed handler that holds the store's lock. A call that waits
 * for the store would deadlock there.
 *
 * @throws FeedError inside such a handler
 */
export function checkMayWait(): void {
  const locking = running.size === 0 ? undefined : context.getStore();
  if (locking && running.has(locking)) throw new FeedError(locking.queue, 'would_wait');
}
