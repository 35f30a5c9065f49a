/**
 * Tracks the `post()` calls in a feed handler's transaction. `post()` does not run its SQL at once:
 * it first waits for earlier posts, and perhaps for a reply from another node. So the commit must
 * wait for each call, even if the handler does not await it.
 */
import type { Transaction } from '../store/transaction.ts';

const openCalls = new WeakMap<Transaction, Set<Promise<void>>>();

/**
 * Starts tracking the `post()` calls that use a feed handler's `tx`. Returns a set that always has
 * one promise for each unfinished call. The promise resolves when the call ends, even if it fails.
 */
export function watchCalls(tx: Transaction): ReadonlySet<Promise<void>> {
  const calls = new Set<Promise<void>>();
  openCalls.set(tx, calls);
  return calls;
}

/**
 * If `tx` is a feed handler's transaction, makes that transaction wait for `call` before it
 * commits. The returned promise settles like `call`, and the caller must still handle a rejection.
 */
export function withinDelivery(tx: Transaction, call: Promise<void>): Promise<void> {
  const calls = openCalls.get(tx);
  if (calls === undefined) return call;
  const leave = () => void calls.delete(ended);
  const ended = call.then(leave, leave);
  calls.add(ended);
  return call.then(() => {});
}
