/**
 * Passes waiting transitions to the feed's handler. Several transitions share one transaction, and
 * so one disk flush. If a transition cannot be completed, the same entity's later transitions are
 * left for a later scan, which keeps them in order.
 */
import { FeedError } from '../../errors/feeds.ts';
import { StoreError } from '../../errors/stores.ts';
import { fieldsOf } from '../../fields.ts';
import { FEEDS } from '../../limits/transitions.ts';
import { readEntry } from '../record/transition-entry.ts';
import type { FeedSession, FeedTransaction, WaitingEntry } from '../store/feed-session.ts';
import type { HandlerTransaction } from '../store/transaction.ts';
import { type CallHost, type Failure, HandlerCall } from './handler-call.ts';
import { whileLocking } from './locking-handlers.ts';
import { BLAMELESS, failuresOf, nextNote } from './retry-note.ts';

export type Handler = (entry: ReturnType<typeof readEntry>, tx: HandlerTransaction) => unknown;

export interface DeliveryHost extends Omit<CallHost, 'tooLate'> {
  readonly store: Pick<FeedSession, 'beginFeed'>;
  readonly handle: Handler;
  /** True if an open transaction blocks all other writes to the store, as in SQLite. */
  readonly isLocking: boolean;
  isStopped(): boolean;
  /**
   * True while this consumer must lock the whole feed in each transaction, so that consumers take
   * turns. It stays true for `FEEDS.exclusiveMs` after a handler has timed out on a row lock.
   */
  isExclusive(): boolean;
  /**
   * Called when a transition was rolled back because its handler timed out on another transaction's
   * row lock.
   */
  conflicted(): void;
  /** Called after transitions were rolled back and marked for a retry. */
  parked(): void;
  report(key: string, error: FeedError): void;
}

/**
 * The transitions that a transaction has taken from the inbox. Each maps to the failure of its
 * handler, or to null if there was none.
 */
type Taken = Map<WaitingEntry, Failure | null>;

export class Delivery {
  readonly #host: DeliveryHost;
  #remaining: WaitingEntry[];
  #taken = 0;
  /**
   * True if the delivery has ended early, because this consumer needed the lock on the whole feed
   * (see `isExclusive`) and another consumer held it.
   */
  hasYielded = false;

  /**
   * `steps` are the transitions to deliver. They must be grouped by entity, and each group must
   * start with the entity's oldest waiting transition.
   */
  constructor(host: DeliveryHost, steps: readonly WaitingEntry[]) {
    this.#host = host;
    this.#remaining = [...steps];
  }

  /**
   * Delivers the transitions, and resolves to the number that this consumer has taken from the
   * inbox. Those that another consumer took first do not count.
   *
   * @throws StoreError
   */
  async run(): Promise<number> {
    while (this.#remaining.length > 0 && !this.#host.isStopped()) await this.#transact();
    return this.#taken;
  }

  async #transact(): Promise<void> {
    const { store, queue, limitMs } = this.#host;
    const transaction = await store.beginFeed(queue, limitMs);
    const taken: Taken = new Map();
    try {
      await this.#fill(transaction, taken);
      await transaction.commit();
      if (transaction.hasConflict) this.#host.parked();
    } catch (cause) {
      await transaction.abandon();
      if (taken.size === 0) throw cause;
      // Stop this delivery, and let the next scan read the inbox again. The error may come from a
      // database failover that lost recent commits. Transitions that were already delivered would
      // then be back in the inbox, and the remaining ones must not overtake them.
      this.#remaining = [];
      await this.#isolate(taken, cause);
    }
    this.#taken += taken.size;
    for (const [step, failure] of taken) if (failure !== null) this.#failed(step, failure);
  }

  async #fill(transaction: FeedTransaction, taken: Taken): Promise<void> {
    const { clock, isLocking, isStopped } = this.#host;
    if (!(await this.#lockFeedIfExclusive(transaction))) return;
    const until = clock.now() + (isLocking ? FEEDS.lockingSliceMs : FEEDS.sliceMs);
    for (let count = 0; count < FEEDS.maxStepsInTransaction && !isStopped(); count += 1) {
      const [step] = this.#remaining;
      // A transition with a `note` (retry state) has failed before. It may abort the whole
      // transaction, so it gets a transaction of its own.
      if (step === undefined || (step.note !== null && taken.size > 0)) return;
      const following = this.#remaining.slice(1, FEEDS.maxStepsInTransaction - count);
      const body = await transaction.take(step, following);
      // Remove the transition from the list only now, after `take` has returned. If it were removed
      // earlier and `take` threw, the delivery could continue with the entity's next transition,
      // which would then overtake this one.
      this.#remaining.shift();
      const failure = body && (await this.#handle(step, body, transaction));
      if (transaction.hasConflict) return this.#giveWay(step, transaction, taken);
      if (body) taken.set(step, failure);
      if (failure) await transaction.putBack(step, nextNote(step, clock.wallNow()));
      const isLate = clock.now() >= until;
      // Leave the entity's later transitions for a later scan. If this transition has failed or
      // another consumer has taken it, they must not overtake it. If the transaction is out of time
      // (`isLate`), skipping them keeps one slow entity from starving the others.
      if (!body || failure || isLate) this.#skip(step.key);
      if (isLate || (body && step.note !== null)) return;
    }
  }

  /**
   * After a handler has timed out on a row lock, consumers take turns for a while (`isExclusive`),
   * instead of competing for the same rows. During that time, this method locks the whole feed. It
   * returns false if another consumer holds that lock.
   *
   * The retry of a failed transition does not lock the feed, so that it cannot block other
   * consumers if it hangs.
   */
  async #lockFeedIfExclusive(transaction: FeedTransaction): Promise<boolean> {
    if (!this.#host.isExclusive() || this.#remaining[0]?.note !== null) return true;
    this.hasYielded = (await transaction.tryLockFeed?.()) === false;
    if (this.hasYielded) this.#remaining = [];
    return !this.hasYielded;
  }

  /**
   * Rolls back a transition whose handler timed out on a row lock, even if the handler caught the
   * error. A later scan retries the transition without backoff, and no failure is counted. The
   * handler is not at fault: the lock timeout is deliberately short, to avoid deadlocks.
   */
  async #giveWay(step: WaitingEntry, transaction: FeedTransaction, taken: Taken): Promise<void> {
    taken.set(step, null);
    this.#skip(step.key);
    this.#host.conflicted();
    await transaction.putBack(step, BLAMELESS);
  }

  async #handle(
    step: WaitingEntry,
    body: Uint8Array,
    shared: FeedTransaction,
  ): Promise<Failure | null> {
    const { queue, clock, limitMs, handle, isLocking, report } = this.#host;
    let entry: ReturnType<typeof readEntry>;
    try {
      entry = readEntry(step.key, body);
    } catch (cause) {
      return { reason: 'unreadable', cause };
    }
    const tooLate = (error: FeedError) => report(step.key, error);
    const call = new HandlerCall({ queue, clock, limitMs, tooLate }, shared);
    const run = () => call.run((tx) => handle(entry, tx));
    return isLocking ? whileLocking(queue, run) : run();
  }

  /**
   * After a transaction has failed as a whole, marks each of its transitions to be retried in a
   * transaction of its own, since any of them may be the cause. Transitions that are no longer in
   * the inbox are skipped, as when the commit succeeded and only its reply was lost.
   */
  async #isolate(taken: Taken, cause: unknown): Promise<void> {
    const { store, queue, limitMs, clock, parked } = this.#host;
    const isAlone = taken.size === 1;
    const transaction = await store.beginFeed(queue, limitMs);
    try {
      for (const [step, own] of taken) {
        const failure = own ?? (isAlone ? ({ reason: 'commit', cause } as const) : null);
        const isThere = (await transaction.take(step)) !== null;
        taken.set(step, isThere ? failure : own);
        const note = failure === null ? BLAMELESS : nextNote(step, clock.wallNow());
        if (isThere) await transaction.putBack(step, note);
      }
      await transaction.commit();
    } finally {
      await transaction.abandon();
    }
    parked();
  }

  #failed(step: WaitingEntry, { reason, ...rest }: Failure): void {
    const { queue, limitMs, parked, report } = this.#host;
    parked();
    const attempt = failuresOf(step) + 1;
    if (attempt === 1 && isTransient(rest.cause)) return;
    const detail = `attempt ${attempt}${reason === 'timeout' ? `, ${limitMs} ms` : ''}`;
    report(step.key, new FeedError(queue, reason, { ...rest, detail }));
  }

  #skip(key: string): void {
    this.#remaining = this.#remaining.filter((step) => step.key !== key);
  }
}

/**
 * Whether the error goes away without an operator: a short outage of the store, or a deadlock
 * between the transactions of two nodes.
 */
function isTransient(cause: unknown): boolean {
  return (StoreError.is(cause) && cause.retryable) || fieldsOf(cause).code === '40P01';
}
