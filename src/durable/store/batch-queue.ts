import { StoreError, type StoreErrorReason, UnstorableTextError } from '../../errors/stores.ts';
import { ClusterError } from '../../errors.ts';
import { DURABLE } from '../../limits/durable.ts';
import type { Clock } from '../../ports.ts';

export interface BatchQueueOptions<Item, Answer> {
  /** The name of the store, for error messages. */
  readonly store: string;
  readonly clock: Clock;
  /** Maximum number of statements in flight. */
  readonly concurrency: number;
  /** Maximum number of items in one statement. */
  readonly maxBatch: number;
  /**
   * Once this many items are queued, they are sent without waiting for the end of the tick. The
   * store can then run the statement while this process computes the next items.
   */
  readonly earlyBatch?: number;
  /**
   * Runs one statement, and resolves to one result per item, in order. After a failure that may
   * have changed data, `run` must reject with a `ClusterError`. The queue takes any other error to
   * mean that the database refused an item and changed nothing. It then resends the items in
   * smaller batches, which could otherwise apply them twice.
   */
  readonly run: (items: readonly Item[]) => Promise<readonly Answer[]>;
  readonly bytesOf: (item: Item) => number;
  /** Returns how many rows an item changes besides the entity's own row. Default: 0. */
  readonly rowsOf?: (item: Item) => number;
}

interface Waiting<Item, Answer> {
  readonly item: Item;
  readonly bytes: number;
  readonly rows: number;
  readonly since: number;
  readonly resolve: (answer: Answer) => void;
  readonly reject: (error: unknown) => void;
}

/** Whether an item is so large that it is sent in a statement of its own. */
export function isLarge(bytes: number, rows: number): boolean {
  return bytes > DURABLE.largeWriteBytes || rows > DURABLE.largeWriteRows;
}

/** Limits the number and the total size of pending requests. */
export class PendingLimiter {
  #count = 0;
  #bytes = 0;

  /**
   * Counts a request as pending, or returns false if that would exceed a limit. If nothing else is
   * pending, a request of any size is admitted.
   */
  enter(bytes: number): boolean {
    if (this.#count >= DURABLE.maxWaiting) return false;
    if (this.#bytes > 0 && this.#bytes + bytes > DURABLE.maxWaitingBytes) return false;
    this.#count += 1;
    this.#bytes += bytes;
    return true;
  }

  leave(bytes: number): void {
    this.#count -= 1;
    this.#bytes -= bytes;
  }
}

/** The FIFO queue for one size class of items: small or large. */
class Lane<Item, Answer> {
  /** The number of statements in flight. */
  running = 0;
  /** Maximum number of items in the next statement. It is halved after a timeout. */
  batch: number;
  readonly maxBatch: number;
  readonly #limiter = new PendingLimiter();
  #items: (Waiting<Item, Answer> | undefined)[] = [];
  /**
   * The index of the first queued item. Taken items leave empty slots, which are removed only once
   * they make up half of the array. `shift` would move all other items each time.
   */
  #head = 0;

  constructor(maxBatch: number) {
    this.maxBatch = maxBatch;
    this.batch = maxBatch;
  }

  get length(): number {
    return this.#items.length - this.#head;
  }

  get first(): Waiting<Item, Answer> | undefined {
    return this.#items[this.#head];
  }

  /** Queues an item. Returns false if the lane is full. */
  push(waiting: Waiting<Item, Answer>): boolean {
    if (!this.#limiter.enter(waiting.bytes)) return false;
    this.#items.push(waiting);
    return true;
  }

  /** Removes and returns items from the front of the queue, until `wants` returns false. */
  take(
    wants: (next: Waiting<Item, Answer>, count: number) => boolean,
  ): readonly Waiting<Item, Answer>[] {
    const taken: Waiting<Item, Answer>[] = [];
    for (let next = this.first; next && wants(next, taken.length); next = this.first) {
      taken.push(next);
      this.#limiter.leave(next.bytes);
      this.#items[this.#head] = undefined;
      this.#head += 1;
    }
    if (this.#head * 2 >= this.#items.length) {
      this.#items = this.#items.slice(this.#head);
      this.#head = 0;
    }
    return taken;
  }

  nextBatch(): readonly Waiting<Item, Answer>[] {
    let bytes = 0;
    let rows = 0;
    return this.take((next, count) => {
      bytes += next.bytes;
      rows += next.rows;
      const fits = bytes <= DURABLE.maxBatchBytes && rows <= DURABLE.maxBatchRows;
      return count === 0 || (count < this.batch && fits);
    });
  }
}

/**
 * Group commit: items that arrive while a statement runs are sent together in the next one. An item
 * never joins a statement that was already sent, so a read sees every write that was acknowledged
 * before the read was requested.
 *
 * Items are isolated from each other: an item that the store refuses fails alone. Large items wait
 * in their own queue (lane) and are sent one at a time, so they use up neither the queue capacity
 * of small items nor all connections.
 */
export class BatchQueue<Item, Answer> {
  readonly #options: BatchQueueOptions<Item, Answer>;
  readonly #small: Lane<Item, Answer>;
  readonly #large = new Lane<Item, Answer>(1);
  #wasLarge = false;
  #isScheduled = false;
  #whenIdle: (() => void) | null = null;

  constructor(options: BatchQueueOptions<Item, Answer>) {
    this.#options = options;
    this.#small = new Lane(options.maxBatch);
  }

  add(item: Item): Promise<Answer> {
    if (this.#whenIdle !== null) return Promise.reject(this.#error('closed'));
    return new Promise((resolve, reject) => {
      const { bytesOf, rowsOf, clock, earlyBatch } = this.#options;
      const bytes = bytesOf(item);
      const rows = rowsOf?.(item) ?? 0;
      const lane = isLarge(bytes, rows) ? this.#large : this.#small;
      const waiting = { item, bytes, rows, since: clock.now(), resolve, reject };
      if (!lane.push(waiting)) reject(this.#error('overloaded'));
      else if (lane.length === earlyBatch) this.#start();
      else this.#schedule(this.#running > 0);
    });
  }

  /** Refuses new items, and resolves once all queued items have settled. Call it only once. */
  close(): Promise<void> {
    return new Promise((resolve) => {
      this.#whenIdle = resolve;
      if (this.#isIdle) resolve();
    });
  }

  get #running(): number {
    return this.#small.running + this.#large.running;
  }

  get #isIdle(): boolean {
    return this.#small.length + this.#large.length + this.#running === 0;
  }

  /**
   * Schedules the next statement. An idle queue sends it at the end of the tick, for the lowest
   * latency. A busy queue first lets the event loop run pending I/O callbacks, so that the items
   * they add share one statement. Otherwise the first such item would occupy a connection alone.
   */
  #schedule(isBusy: boolean): void {
    const { clock, concurrency } = this.#options;
    if (this.#isScheduled || this.#running >= concurrency) return;
    this.#isScheduled = true;
    const send = () => {
      this.#isScheduled = false;
      this.#start();
    };
    if (isBusy) clock.afterPoll(send);
    else clock.endOfTurn(send);
  }

  #start(): void {
    while (this.#running < this.#options.concurrency) {
      const lane = this.#nextLane();
      if (lane === null) break;
      this.#wasLarge = lane === this.#large;
      lane.running += 1;
      void this.#settle(lane, lane.nextBatch()).then(() => {
        lane.running -= 1;
        if (this.#isIdle) this.#whenIdle?.();
        else this.#schedule(true);
      });
    }
  }

  /**
   * Picks the queue for the next statement. It alternates between the queues for small and for
   * large items, so that neither starves.
   */
  #nextLane(): Lane<Item, Answer> | null {
    const mayLarge = this.#large.length > 0 && this.#large.running === 0;
    if (this.#small.length > 0 && (this.#wasLarge || !mayLarge)) return this.#small;
    return mayLarge ? this.#large : null;
  }

  /**
   * Runs a batch, and resolves or rejects the promise of each item. If the store refuses the batch,
   * each half is retried separately, until only the bad item fails.
   */
  async #settle(lane: Lane<Item, Answer>, batch: readonly Waiting<Item, Answer>[]): Promise<void> {
    const { run, store } = this.#options;
    try {
      const answers = await run(batch.map(({ item }) => item));
      lane.batch = Math.min(lane.maxBatch, Math.max(lane.batch, batch.length * 2));
      batch.forEach((waiting, index) => {
        const answer = answers[index];
        if (answer !== undefined) waiting.resolve(answer);
        else waiting.reject(new StoreError(store, 'failed', 'unknown'));
      });
    } catch (cause) {
      const isKnown = ClusterError.is(cause);
      const error = isKnown ? cause : new StoreError(store, 'refused', 'undone', { cause });
      const reason = StoreError.is(error) ? error.reason : null;
      const isItemError = reason === 'refused' || UnstorableTextError.is(error);
      if (isItemError && batch.length > 1) {
        const half = Math.ceil(batch.length / 2);
        await this.#settle(lane, batch.slice(0, half));
        return this.#settle(lane, batch.slice(half));
      }
      if (reason === 'timeout') lane.batch = Math.ceil(batch.length / 2);
      if (!isItemError) this.#dropLate(lane);
      for (const { reject } of batch) reject(error);
    }
  }

  /**
   * After a statement has failed, rejects the queued items that have already waited longer than the
   * statement timeout. The failure is probably due to a locked table or an unavailable server, so
   * sending them would only make their callers wait for a second timeout.
   */
  #dropLate(lane: Lane<Item, Answer>): void {
    const oldest = this.#options.clock.now() - DURABLE.statementTimeoutMs;
    const late = lane.take(({ since }) => since < oldest);
    for (const { reject } of late) reject(this.#error('timeout'));
  }

  #error(reason: StoreErrorReason): StoreError {
    return new StoreError(this.#options.store, reason, 'undone');
  }
}
