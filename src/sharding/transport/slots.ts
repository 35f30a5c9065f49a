/** Decides which requests start now, wait, or are refused. */

export interface SlotLimits {
  /** Maximum number of concurrent handlers. `Infinity` means no limit. */
  readonly maxConcurrentHandlers: number;
  /** The same limit for each shard. */
  readonly maxConcurrentPerShard: number;
  readonly maxWaitingRequests: number;
  readonly maxWaitingBytes: number;
}

/** The work of one request. */
export interface Worker {
  readonly shard: number;
  /** Bytes held while the work waits. */
  readonly bytes: number;
  /** The worker has a slot now. The caller must call `release` when the work has ended. */
  start(hasWaited: boolean): void;
  /** The worker has a slot again, after `resume`. */
  resumed(): void;
}

/**
 * A request keeps its slot until the work has ended, even if the caller stops waiting earlier.
 * Requests start in the order of their arrival, except in shards without a free slot.
 */
export class Slots<T extends Worker> {
  readonly #limits: SlotLimits;
  /** Runs a function later, and not within the call. */
  readonly #later: (run: () => void) => void;
  readonly #shardSlots: ShardSlots<T>;
  /** Workers not started yet. */
  readonly waiting = new Set<T>();
  /** Waiting workers with a slot in their shard. */
  readonly #ready = new Set<T>();
  /** Started workers without a slot: they wait for the turn of their key, or then for a slot. */
  readonly parked = new Set<T>();
  /** Parked workers whose turn has come, with a slot in their shard. */
  readonly #resuming = new Set<T>();
  /** Bytes of all waiting and parked workers. */
  #waitingBytes = 0;
  /** Started workers, with or without a slot at the moment. */
  working = 0;
  /** Slots lent by workers that wait for their own requests. */
  #lent = 0;
  #isStarting = false;

  constructor(limits: SlotLimits, later: (run: () => void) => void) {
    this.#limits = limits;
    this.#later = later;
    this.#shardSlots = new ShardSlots(limits.maxConcurrentPerShard);
  }

  /** Returns false when the queue is full. */
  admit(worker: T): boolean {
    const { shard, bytes } = worker;
    const hasSlot = this.#shardSlots.hasRoom(shard);
    const isNext =
      hasSlot && this.#ready.size === 0 && this.#resuming.size === 0 && this.#freeSlots() > 0;
    // A started worker may park and then counts as waiting, so the queue needs room for this too.
    const isSpare = isNext && this.#freeSlots() > this.parked.size;
    if (!isSpare && !this.#canWait(bytes)) return false;
    if (isNext) {
      this.#shardSlots.take(shard);
      this.working += 1;
      worker.start(false);
      return true;
    }
    this.waiting.add(worker);
    this.#waitingBytes += bytes;
    if (hasSlot) {
      this.#shardSlots.take(shard);
      this.#ready.add(worker);
    } else this.#shardSlots.enqueue(worker);
    return true;
  }

  /** Removes a worker from the queue. */
  removeWaiting(worker: T): void {
    if (!this.waiting.delete(worker)) return;
    this.#waitingBytes -= worker.bytes;
    if (this.#ready.delete(worker)) this.#releaseShardSlot(worker);
    else this.#shardSlots.dequeue(worker);
  }

  /** Called when work has ended. The slot goes to the next worker. */
  release(worker: T): void {
    this.working -= 1;
    this.#releaseShardSlot(worker);
    this.startWaiting();
  }

  /** Frees the slot while a worker awaits its own request, or a chain could block itself. */
  lend(worker: T): void {
    this.#lent += 1;
    this.#releaseShardSlot(worker);
    if (this.waiting.size + this.parked.size > 0) this.#later(() => this.startWaiting());
  }

  /** The worker continues at once, even above the limit. New workers wait until there is room. */
  takeBack(worker: T): void {
    this.#lent -= 1;
    this.#shardSlots.take(worker.shard);
  }

  /** Frees the slot of a worker that awaits the turn of its key. The worker counts as waiting. */
  park(worker: T): void {
    this.parked.add(worker);
    this.#waitingBytes += worker.bytes;
    this.lend(worker);
  }

  /** Called when the turn has come. The worker gets a free slot before any new request. */
  resume(worker: T): void {
    const { shard } = worker;
    if (this.#shardSlots.hasRoom(shard)) {
      this.#shardSlots.take(shard);
      this.#resuming.add(worker);
    } else this.#shardSlots.enqueueFirst(worker);
    this.startWaiting();
  }

  /** A parked worker ends without its turn, but counts as having a slot: call `release`. */
  unpark(worker: T): void {
    this.parked.delete(worker);
    this.#waitingBytes -= worker.bytes;
    if (this.#resuming.delete(worker)) this.#lent -= 1;
    else {
      this.#shardSlots.dequeue(worker);
      this.takeBack(worker);
    }
  }

  /** Starts waiting workers while slots are free. */
  startWaiting(): void {
    // Synchronous work ends within this loop and calls this method again.
    if (this.#isStarting || this.#ready.size + this.#resuming.size === 0) return;
    this.#isStarting = true;
    // Synchronous work may have passed its slot in the shard to a parked worker.
    do {
      this.#resumeParked();
      this.#startReady();
    } while (this.#freeSlots() > 0 && this.#resuming.size > 0);
    this.#isStarting = false;
  }

  #resumeParked(): void {
    for (const next of this.#resuming) {
      if (this.#freeSlots() <= 0) break;
      this.#resuming.delete(next);
      this.parked.delete(next);
      this.#waitingBytes -= next.bytes;
      this.#lent -= 1;
      next.resumed();
    }
  }

  /** Stops for a parked worker ready to continue, which goes first. */
  #startReady(): void {
    for (const next of this.#ready) {
      if (this.#freeSlots() <= 0 || this.#resuming.size > 0) break;
      this.#ready.delete(next);
      this.waiting.delete(next);
      this.#waitingBytes -= next.bytes;
      this.working += 1;
      next.start(true);
    }
  }

  #freeSlots(): number {
    return this.#limits.maxConcurrentHandlers - this.working + this.#lent;
  }

  #canWait(bytes: number): boolean {
    const { maxWaitingRequests, maxWaitingBytes } = this.#limits;
    if (this.waiting.size + this.parked.size >= maxWaitingRequests) return false;
    return this.#waitingBytes + bytes <= maxWaitingBytes;
  }

  #releaseShardSlot({ shard }: T): void {
    const next = this.#shardSlots.release(shard);
    if (next !== undefined) (this.parked.has(next) ? this.#resuming : this.#ready).add(next);
  }
}

interface ShardQueue<T> {
  used: number;
  /** Parked handlers, served before new requests. */
  readonly resuming: Set<T>;
  /** New requests in the order of their arrival. */
  readonly waiting: Set<T>;
}

/**
 * Limits the handlers of each shard. When a handler ends, the next request of its shard gets the
 * slot. A waiting request delays only the requests of its own shard.
 */
class ShardSlots<T extends { readonly shard: number }> {
  /** With `Infinity` no shard has an entry below. */
  readonly #max: number;
  /** Shards with at least one handler at work. */
  readonly #shards = new Map<number, ShardQueue<T>>();

  constructor(max: number) {
    this.#max = max;
  }

  hasRoom(shard: number): boolean {
    return (this.#shards.get(shard)?.used ?? 0) < this.#max;
  }

  /** May exceed the limit, for a handler with the right to continue at once. */
  take(shard: number): void {
    if (this.#max === Number.POSITIVE_INFINITY) return;
    const shardQueue = this.#shards.get(shard);
    if (shardQueue) shardQueue.used += 1;
    else this.#shards.set(shard, { used: 1, resuming: new Set(), waiting: new Set() });
  }

  /** For a shard without a free slot. */
  enqueue(worker: T): void {
    this.#shards.get(worker.shard)?.waiting.add(worker);
  }

  /** The same, ahead of all new requests. */
  enqueueFirst(worker: T): void {
    this.#shards.get(worker.shard)?.resuming.add(worker);
  }

  dequeue(worker: T): void {
    const shardQueue = this.#shards.get(worker.shard);
    if (!shardQueue?.waiting.delete(worker)) shardQueue?.resuming.delete(worker);
  }

  /** Returns the next worker of the shard, which now holds the slot. */
  release(shard: number): T | undefined {
    const shardQueue = this.#shards.get(shard);
    if (shardQueue === undefined) return undefined;
    shardQueue.used -= 1;
    const source = shardQueue.resuming.size > 0 ? shardQueue.resuming : shardQueue.waiting;
    const [next] = source;
    if (next !== undefined && shardQueue.used < this.#max) {
      source.delete(next);
      shardQueue.used += 1;
      return next;
    }
    if (shardQueue.used === 0) this.#shards.delete(shard);
    return undefined;
  }
}
