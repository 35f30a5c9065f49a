/** Detects code that runs inside a feed handler which holds the lock of a whole store. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { FeedError } from '../../errors/feeds.ts';

interface Locking {
  readonly queue: string;
}

const context = new AsyncLocalStorage<Locking>();
const running = new Set<Locking>();

/** Runs `work`, which must settle, as such a handler. Code that outlives it is not affected. */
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
    // On Node.js 20 and 22, an enabled AsyncLocalStorage slows down every promise of the process.
    if (running.size === 0) context.disable();
  }
}

/**
 * Guards calls that wait for the store, which would deadlock while a handler holds its lock.
 *
 * @throws FeedError inside such a handler
 */
export function checkMayWait(): void {
  const locking = running.size === 0 ? undefined : context.getStore();
  if (locking && running.has(locking)) throw new FeedError(locking.queue, 'would_wait');
}
