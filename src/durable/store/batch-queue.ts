import { StoreError, type StoreErrorReason, UnstorableTextError } from '../../errors/stores.ts';
import { ClusterError } from '../../errors.ts';
import { DURABLE } from '../../limits.ts';
import type { Clock } from '../../ports.ts';

export interface BatchQueueOptions<Item, Answer> {
  /** Of the store, for errors. */
  readonly store: string;
  readonly clock: Clock;
  /** Statements under way at once. */
  readonly width: number;
  /** Items in one statement. */
  readonly maxBatch: number;
  /**
   * So many items leave before the end of their turn: the store works while this process computes
   * the next ones.
   */
  readonly earlyBatch?: number;
  /**
   * Runs one statement; resolves to one answer for each item, in their order. An error that is no
   * `ClusterError` must mean that nothing was changed, as the other items are then sent again.
   */
  readonly run: (items: readonly Item[]) => Promise<readonly Answer[]>;
  readonly bytesOf: (item: Item) => number;
  /** The rows that an item changes beside its record. Default: none. */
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

/** Such an item travels alone. */
export function isLarge(bytes: number, rows: number): boolean {
  return bytes > DURABLE.largeWriteBytes || rows > DURABLE.largeWriteRows;
}

/** Counts waiting requests against their limits. */
export class WaitingRoom {
  #count = 0;
  #bytes = 0;

  /** False when there is no room. An empty room takes a request of any size. */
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

/** The waiting items of one class of size, the oldest first. */
class Lane<Item, Answer> {
  /** Statements under way. */
  running = 0;
  /** Most items in the next statement. Halved after a timeout. */
  batch: number;
  readonly maxBatch: number;
  readonly #room = new WaitingRoom();
  #items: (Waiting<Item, Answer> | undefined)[] = [];
  /** Taken items stay as holes until they fill half of the array: `shift` would move all others. */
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

  /** False when the lane is full. */
  push(waiting: Waiting<Item, Answer>): boolean {
    if (!this.#room.enter(waiting.bytes)) return false;
    this.#items.push(waiting);
    return true;
  }

  /** Takes items from the front until `wants` declines one. */
  take(
    wants: (next: Waiting<Item, Answer>, count: number) => boolean,
  ): readonly Waiting<Item, Answer>[] {
    const taken: Waiting<Item, Answer>[] = [];
    for (let next = this.first; next && wants(next, taken.length); next = this.first) {
      taken.push(next);
      this.#room.leave(next.bytes);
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
 * Group commit: items that arrive while a statement runs leave together in the next statement. So a
 * read sees every write that was answered before the read was requested.
 *
 * The trouble of an item is its own. An item that is refused fails alone. Large items wait in a
 * lane of their own and leave one at a time, so they neither fill the room of small items nor take
 * all connections.
 */
export class BatchQueue<Item, Answer> {
  readonly #options: BatchQueueOptions<Item, Answer>;
  readonly #small: Lane<Item, Answer>;
  readonly #large = new Lane<Item, Answer>(1);
  #wasLarge = false;
  #isPlanned = false;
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
      else this.#plan();
    });
  }

  /** Refuses new items, and resolves once all items are answered. To be called once. */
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

  /** Starts at the end of the turn, so that the items of the turn leave together. */
  #plan(): void {
    if (this.#isPlanned || this.#running >= this.#options.width) return;
    this.#isPlanned = true;
    this.#options.clock.endOfTurn(() => {
      this.#isPlanned = false;
      this.#start();
    });
  }

  #start(): void {
    while (this.#running < this.#options.width) {
      const lane = this.#nextLane();
      if (lane === null) break;
      this.#wasLarge = lane === this.#large;
      lane.running += 1;
      void this.#settle(lane, lane.nextBatch()).then(() => {
        lane.running -= 1;
        this.#start();
      });
    }
    if (this.#isIdle) this.#whenIdle?.();
  }

  /** The lanes take turns, so that neither keeps the other waiting. */
  #nextLane(): Lane<Item, Answer> | null {
    const mayLarge = this.#large.length > 0 && this.#large.running === 0;
    if (this.#small.length > 0 && (this.#wasLarge || !mayLarge)) return this.#small;
    return mayLarge ? this.#large : null;
  }

  /** When the values of a group are refused, halves are tried until the bad item is alone. */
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
      const isOfItem = reason === 'refused' || UnstorableTextError.is(error);
      if (isOfItem && batch.length > 1) {
        const half = Math.ceil(batch.length / 2);
        await this.#settle(lane, batch.slice(0, half));
        return this.#settle(lane, batch.slice(half));
      }
      if (reason === 'timeout') lane.batch = Math.ceil(batch.length / 2);
      if (!isOfItem) this.#dropLate(lane);
      for (const { reject } of batch) reject(error);
    }
  }

  /**
   * Refuses the items that have waited too long behind a failed statement: while a table is locked
   * or the server is away, the next statement would take as long.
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
