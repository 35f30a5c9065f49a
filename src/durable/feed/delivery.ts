/**
 * Passes waiting transitions to the feed's handler. Several transitions share one transaction, and
 * so one disk flush. If a transition cannot be completed, the same entity's later transitions are
 * left for a later scan, which keeps them in order.
 *
 * With the option `batch`, the transitions of a transaction also share one call of the handler. If
 * that call fails, the whole transaction fails, and each transition is retried in one of its own.
 */
import { FeedError } from '../../errors/feeds.ts';
import { StoreError } from '../../errors/stores.ts';
import { fieldsOf } from '../../fields.ts';
import { FEEDS } from '../../limits/transitions.ts';
import { withQuotable } from '../../redaction/quoted-secrets.ts';
import { type IsSecret, secretsIn } from '../../redaction/redaction.ts';
import { readEntry } from '../record/transition-entry.ts';
import type { FeedSession, FeedTransaction, WaitingEntry } from '../store/feed-session.ts';
import type { HandlerTransaction } from '../store/transaction.ts';
import { type CallHost, type Failure, HandlerCall } from './handler-call.ts';
import { whileLocking } from './locking-handlers.ts';
import { BLAMELESS, failuresOf, nextNote } from './retry-note.ts';

type Entry = ReturnType<typeof readEntry>;

export type Handler = (entry: Entry, tx: HandlerTransaction) => unknown;

export type BatchHandler = (entries: Entry[], tx: HandlerTransaction) => unknown;

export interface DeliveryHost extends Omit<CallHost, 'tooLate'> {
  readonly store: Pick<FeedSession, 'beginFeed'>;
  readonly handle: Handler;
  /** The handler for several transitions, and their maximum number. */
  readonly batch?: { readonly handle: BatchHandler; readonly size: number } | undefined;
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
   * row lock, or a batch because of a deadlock.
   */
  conflicted(): void;
  /** Called after transitions were rolled back and marked for a retry. */
  parked(): void;
  readonly isSecret: IsSecret;
  /** Called for each failure of one transition, unlike `report`, which is rate-limited. */
  failed(key: string, error: unknown): void;
  /** `key` is null if the error concerns a whole batch. */
  report(key: string | null, error: FeedError): void;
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
  /** The entries of the latest transaction, whose secrets an error may quote. */
  readonly #bodies = new Map<WaitingEntry, Uint8Array>();
  /**
   * True if the delivery has ended early, because this consumer needed the lock on the whole feed
   * (see `isExclusive`) and another consumer held it.
   */
  hasYielded = false;

  /**
   * `entries` are the transitions to deliver. They must be grouped by entity, and each group must
   * start with the entity's oldest waiting transition.
   */
  constructor(host: DeliveryHost, entries: readonly WaitingEntry[]) {
    this.#host = host;
    this.#remaining = [...entries];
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
    this.#bodies.clear();
    try {
      const batch = this.#nextBatch();
      if (batch.length > 1) await this.#fillAtOnce(transaction, taken, batch);
      else await this.#fill(transaction, taken);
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
    for (const [waiting, failure] of taken) if (failure !== null) this.#failed(waiting, failure);
  }

  async #fill(transaction: FeedTransaction, taken: Taken): Promise<void> {
    const { clock, isLocking, isStopped } = this.#host;
    if (!(await this.#lockFeedIfExclusive(transaction))) return;
    const until = clock.now() + (isLocking ? FEEDS.lockingSliceMs : FEEDS.sliceMs);
    for (let count = 0; count < FEEDS.maxEntriesInTransaction && !isStopped(); count += 1) {
      const [waiting] = this.#remaining;
      // A transition with a `note` (retry state) has failed before. It may abort the whole
      // transaction, so it gets a transaction of its own.
      if (waiting === undefined || (waiting.note !== null && taken.size > 0)) return;
      const following = this.#remaining.slice(1, FEEDS.maxEntriesInTransaction - count);
      const body = await transaction.take(waiting, following);
      // Remove the transition from the list only now, after `take` has returned. If it were removed
      // earlier and `take` threw, the delivery could continue with the entity's next transition,
      // which would then overtake this one.
      this.#remaining.shift();
      if (body) this.#bodies.set(waiting, body);
      const failure = body && (await this.#handle(waiting, body, transaction));
      if (transaction.hasConflict) return this.#giveWay(waiting, transaction, taken);
      if (body) taken.set(waiting, failure);
      if (failure) await transaction.putBack(waiting, nextNote(waiting, clock.wallNow()));
      const isLate = clock.now() >= until;
      // Leave the entity's later transitions for a later scan. If this transition has failed or
      // another consumer has taken it, they must not overtake it. If the transaction is out of time
      // (`isLate`), skipping them keeps one slow entity from starving the others.
      if (!body || failure || isLate) this.#skip(waiting.key);
      if (isLate || (body && waiting.note !== null)) return;
    }
  }

  /** The next transitions that may share a call. One that has failed before is retried alone. */
  #nextBatch(): readonly WaitingEntry[] {
    const entries = this.#remaining.slice(0, this.#host.batch?.size ?? 0);
    const failedAt = entries.findIndex(({ note }) => note !== null);
    return failedAt < 0 ? entries : entries.slice(0, failedAt);
  }

  /** Passes a batch to one call of the handler, and throws if that call fails. */
  async #fillAtOnce(transaction: FeedTransaction, taken: Taken, entries: readonly WaitingEntry[]) {
    const { queue, batch, conflicted, report } = this.#host;
    if (!(await this.#lockFeedIfExclusive(transaction))) return;
    const bodies = await this.#takeBatch(transaction, taken, entries);
    const [first] = taken.keys();
    if (first === undefined) return;
    const failure = await this.#call(null, transaction, () => {
      const decoded = bodies.map(({ key, body }) => readEntry(key, body));
      return (tx) => batch?.handle(decoded, tx);
    });
    if (failure === null && !transaction.hasConflict) return;
    if (transaction.hasConflict || isDeadlock(failure?.cause)) conflicted();
    else if (taken.size === 1) taken.set(first, failure);
    else if (failure !== null && !isTransient(failure.cause)) {
      // Report the batch too, since a handler may fail only when it gets several entries.
      const { reason, ...rest } = failure;
      const detail = `a batch of ${taken.size} entries, which are now retried one by one`;
      const error = new FeedError(queue, reason, { ...rest, detail });
      withQuotable(
        error,
        [...taken.keys()].flatMap((waiting) => this.#secretsOf(waiting)),
      );
      report(null, error);
    }
    throw failure?.cause;
  }

  /**
   * Takes transitions until the batch is full. If another consumer has one, the later transitions
   * of that entity are left for a later scan, so that they cannot overtake it.
   */
  async #takeBatch(transaction: FeedTransaction, taken: Taken, entries: readonly WaitingEntry[]) {
    const locked = await transaction.lockBatch?.(entries);
    const bodies: { readonly key: string; readonly body: Uint8Array }[] = [];
    const skipped = new Set<string>();
    let bytes = 0;
    for (const waiting of entries) {
      if (bytes >= FEEDS.fullBatchBytes) break;
      const isFree = !skipped.has(waiting.key) && (locked?.has(waiting.id) ?? true);
      const body = isFree ? await transaction.take(waiting) : null;
      if (body === null) skipped.add(waiting.key);
      else {
        taken.set(waiting, null);
        this.#bodies.set(waiting, body);
        bodies.push({ key: waiting.key, body });
        bytes += body.length;
      }
    }
    this.#remaining = this.#remaining.filter(
      (waiting) => !taken.has(waiting) && !skipped.has(waiting.key),
    );
    return bodies;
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
  async #giveWay(waiting: WaitingEntry, transaction: FeedTransaction, taken: Taken): Promise<void> {
    taken.set(waiting, null);
    this.#skip(waiting.key);
    this.#host.conflicted();
    await transaction.putBack(waiting, BLAMELESS);
  }

  #handle(
    waiting: WaitingEntry,
    body: Uint8Array,
    shared: FeedTransaction,
  ): Promise<Failure | null> {
    return this.#call(waiting.key, shared, () => {
      const entry = readEntry(waiting.key, body);
      const { handle } = this.#host;
      return (tx) => handle(entry, tx);
    });
  }

  /** Calls the handler. `decode` reads the entries, and returns the handler bound to them. */
  async #call(
    key: string | null,
    shared: FeedTransaction,
    decode: () => (tx: HandlerTransaction) => unknown,
  ): Promise<Failure | null> {
    const { queue, clock, limitMs, isLocking, report } = this.#host;
    let handle: ReturnType<typeof decode>;
    try {
      handle = decode();
    } catch (cause) {
      return { reason: 'unreadable', cause };
    }
    const tooLate = (error: FeedError) => report(key, error);
    const call = new HandlerCall({ queue, clock, limitMs, tooLate }, shared);
    const run = () => call.run(handle);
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
      for (const [waiting, own] of taken) {
        const failure = own ?? (isAlone ? ({ reason: 'commit', cause } as const) : null);
        const isThere = (await transaction.take(waiting)) !== null;
        taken.set(waiting, isThere ? failure : own);
        const note = failure === null ? BLAMELESS : nextNote(waiting, clock.wallNow());
        if (isThere) await transaction.putBack(waiting, note);
      }
      await transaction.commit();
    } finally {
      await transaction.abandon();
    }
    parked();
  }

  #failed(waiting: WaitingEntry, { reason, ...rest }: Failure): void {
    const { queue, limitMs, parked, failed, report } = this.#host;
    parked();
    const attempt = failuresOf(waiting) + 1;
    if (attempt === 1 && isTransient(rest.cause)) return;
    const limit = reason === 'timeout' ? `, ${limitMs} ms` : '';
    const row = reason === 'unreadable' ? `, row id ${waiting.id}` : '';
    const error = new FeedError(queue, reason, {
      ...rest,
      detail: `attempt ${attempt}${limit}${row}`,
    });
    const secrets = this.#secretsOf(waiting);
    withQuotable(error, secrets);
    // Record the handler's own error, without the `FeedError` around it. The views that display it
    // already name the feed.
    failed(waiting.key, reason === 'threw' ? withQuotable(rest.cause, secrets) : error);
    report(waiting.key, error);
  }

  #secretsOf(waiting: WaitingEntry): readonly string[] {
    const body = this.#bodies.get(waiting);
    try {
      // Leave out `from` and `to`. Their keys are names of states, which must not be mistaken for
      // names of secret fields.
      const { from: _from, to: _to, ...data } = fieldsOf(body && readEntry(waiting.key, body));
      return secretsIn(data, this.#host.isSecret);
    } catch {
      // The entry cannot be decoded. The handler has then never seen it, so no error can quote its
      // secrets.
      return [];
    }
  }

  #skip(key: string): void {
    this.#remaining = this.#remaining.filter((waiting) => waiting.key !== key);
  }
}

/**
 * Whether the error goes away without an operator: a short outage of the store, or a deadlock
 * between the transactions of two nodes.
 */
function isTransient(cause: unknown): boolean {
  return (StoreError.is(cause) && cause.retryable) || isDeadlock(cause);
}

function isDeadlock(cause: unknown): boolean {
  return fieldsOf(cause).code === '40P01';
}
