/**
 * Limits concurrent handlers. A slot is the permit to run one; other requests queue or are refused.
 */
import { SHARDING } from '../../limits/sharding.ts';
import { sumOf } from '../../support/sum-of.ts';

export interface SlotLimits {
  /** Maximum number of concurrent handlers. `Infinity` means no limit. */
  readonly maxConcurrentHandlers: number;
  /** Maximum number of concurrent handlers per shard. */
  readonly maxConcurrentPerShard: number;
  readonly maxWaitingRequests: number;
  readonly maxWaitingBytes: number;
  /** Whether `maxWaitingRequests` also refuses one-way messages. */
  readonly countsNotifies?: boolean;
  /** Whether the senders of one-way messages pause while `isBackedUp`. */
  readonly pausesSenders?: boolean;
}

/** The work of one request. */
export interface Worker {
  readonly shard: number;
  readonly isNotify?: boolean;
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
  /** Defers a function until after the current call. */
  readonly #defer: (run: () => void) => void;
  readonly #shardSlots: ShardSlots<T>;
  /** Workers not started yet. */
  readonly waiting = new Set<T>();
  /** Waiting workers with a slot in their shard. */
  readonly #ready = new Set<T>();
  /**
   * Started workers without a slot: queued behind their serial key, or waiting for a slot again.
   */
  readonly parked = new Set<T>();
  /** Parked workers whose key is free, and which have a slot in their shard. */
  readonly #resuming = new Set<T>();
  /** Bytes of all waiting and parked workers. */
  #waitingBytes = 0;
  /** The one-way messages among them, unless they count as requests. */
  #waitingNotifies = 0;
  /** Started workers, with or without a slot at the moment. */
  working = 0;
  /** Slots lent by workers that wait for their own requests. */
  #lent = 0;
  #isStarting = false;

  constructor(limits: SlotLimits, defer: (run: () => void) => void) {
    this.#limits = limits;
    this.#defer = defer;
    this.#shardSlots = new ShardSlots(limits.maxConcurrentPerShard);
  }

  /** Only simulations call this. */
  invariants(): Record<string, boolean> {
    const queued = [...this.waiting, ...this.parked];
    const notifies = this.#limits.countsNotifies ? [] : queued.filter(({ isNotify }) => isNotify);
    const next = this.#ready.size + this.#resuming.size;
    return {
      'the waiting and parked workers are counted':
        this.#waitingBytes === sumOf(queued, ({ bytes }) => bytes) &&
        this.#waitingNotifies === notifies.length,
      'each ready worker waits, and each resuming one is parked':
        this.#ready.isSubsetOf(this.waiting) && this.#resuming.isSubsetOf(this.parked),
      'each parked worker has lent its slot, and only started ones have':
        this.parked.size <= this.#lent && this.#lent <= this.working,
      'the shards have one slot in use for each running, ready or resuming worker':
        this.#limits.maxConcurrentPerShard === Number.POSITIVE_INFINITY ||
        this.#shardSlots.used === this.working - this.#lent + next,
      'no worker waits beside a free slot': next === 0 || this.#freeSlots() <= 0,
    };
  }

  /** Returns false when the queue is full. */
  admit(worker: T): boolean {
    const { shard } = worker;
    const hasSlot = this.#shardSlots.hasRoom(shard);
    const isNext =
      hasSlot && this.#ready.size === 0 && this.#resuming.size === 0 && this.#freeSlots() > 0;
    // Even a worker that starts immediately may then be parked behind its serial key, and count as
    // waiting. So unless there is a spare slot for it beyond the parked workers, the queue must
    // have room for it.
    const isSpare = isNext && this.#freeSlots() > this.parked.size;
    if (!isSpare && !this.#canWait(worker)) return false;
    if (isNext) {
      this.#shardSlots.take(shard);
      this.working += 1;
      worker.start(false);
      return true;
    }
    this.waiting.add(worker);
    this.#count(worker, 1);
    if (hasSlot) {
      this.#shardSlots.take(shard);
      this.#ready.add(worker);
    } else this.#shardSlots.enqueue(worker);
    return true;
  }

  /** Removes a worker from the queue. */
  removeWaiting(worker: T): void {
    if (!this.waiting.delete(worker)) return;
    this.#count(worker, -1);
    if (this.#ready.delete(worker)) this.#releaseShardSlot(worker);
    else this.#shardSlots.dequeue(worker);
  }

  /** Called when work has ended. The slot goes to the next worker. */
  release(worker: T): void {
    this.working -= 1;
    this.#releaseShardSlot(worker);
    this.startWaiting();
  }

  /** Frees a worker's slot while it awaits its own request, so that chains cannot deadlock. */
  lend(worker: T): void {
    this.#lent += 1;
    this.#releaseShardSlot(worker);
    if (this.waiting.size + this.parked.size > 0) this.#defer(() => this.startWaiting());
  }

  /** Takes a lent slot back at once, even above the limit. New workers then wait for room. */
  reclaim(worker: T): void {
    this.#lent -= 1;
    this.#shardSlots.take(worker.shard);
  }

  /** Frees the slot of a worker that awaits the turn of its key. The worker counts as waiting. */
  park(worker: T): void {
    this.parked.add(worker);
    this.#count(worker, 1);
    this.lend(worker);
  }

  /** Called when the worker's key is free. The worker gets a slot before any new request. */
  resume(worker: T): void {
    const { shard } = worker;
    if (this.#shardSlots.hasRoom(shard)) {
      this.#shardSlots.take(shard);
      this.#resuming.add(worker);
    } else this.#shardSlots.enqueueFirst(worker);
    this.startWaiting();
  }

  /** Removes a parked worker that gives up. It holds a slot again, so call `release` later. */
  unpark(worker: T): void {
    this.parked.delete(worker);
    this.#count(worker, -1);
    if (this.#resuming.delete(worker)) this.#lent -= 1;
    else {
      this.#shardSlots.dequeue(worker);
      this.reclaim(worker);
    }
  }

  /** Starts waiting workers while slots are free. */
  startWaiting(): void {
    // Guard against reentry: synchronous work ends within the loop below, and calls this method
    // again.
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
      this.#count(next, -1);
      this.#lent -= 1;
      next.resumed();
    }
  }

  /** Starts queued workers, until a parked worker is ready to resume, which has priority. */
  #startReady(): void {
    for (const next of this.#ready) {
      if (this.#freeSlots() <= 0 || this.#resuming.size > 0) break;
      this.#ready.delete(next);
      this.waiting.delete(next);
      this.#count(next, -1);
      this.working += 1;
      next.start(true);
    }
  }

  #freeSlots(): number {
    return this.#limits.maxConcurrentHandlers - this.working + this.#lent;
  }

  /** Whether so much waits that the senders of one-way messages should pause. */
  get isBackedUp(): boolean {
    const { countsNotifies, maxWaitingBytes } = this.#limits;
    const isLong = this.waiting.size + this.parked.size >= SHARDING.backedUpNotifies;
    return !countsNotifies && (isLong || this.#waitingBytes > maxWaitingBytes / 2);
  }

  #canWait({ bytes, isNotify }: T): boolean {
    const { countsNotifies, pausesSenders, maxWaitingRequests, maxWaitingBytes } = this.#limits;
    const count = this.waiting.size + this.parked.size;
    // Senders that never pause would fill the room for bursts, which takes almost 1 GB of memory.
    const maxNotifies = pausesSenders ? SHARDING.maxWaitingNotifies : SHARDING.backedUpNotifies;
    const isFull =
      isNotify && !countsNotifies
        ? count >= maxNotifies
        : count - this.#waitingNotifies >= maxWaitingRequests;
    if (isFull) return false;
    return this.#waitingBytes + bytes <= maxWaitingBytes;
  }

  #count({ bytes, isNotify }: T, change: 1 | -1): void {
    this.#waitingBytes += change * bytes;
    if (isNotify && !this.#limits.countsNotifies) this.#waitingNotifies += change;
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
  /** The limit per shard. With `Infinity`, `#shards` stays empty. */
  readonly #max: number;
  /** Shards with at least one handler at work. */
  readonly #shards = new Map<number, ShardQueue<T>>();

  constructor(max: number) {
    this.#max = max;
  }

  /** The slots in use, in all shards together. */
  get used(): number {
    return sumOf(this.#shards.values(), ({ used }) => used);
  }

  hasRoom(shard: number): boolean {
    return (this.#shards.get(shard)?.used ?? 0) < this.#max;
  }

  /** Takes a slot without checking the limit, which a handler that reclaims its slot may exceed. */
  take(shard: number): void {
    if (this.#max === Number.POSITIVE_INFINITY) return;
    const shardQueue = this.#shards.get(shard);
    if (shardQueue) shardQueue.used += 1;
    else this.#shards.set(shard, { used: 1, resuming: new Set(), waiting: new Set() });
  }

  /** Queues a worker whose shard has no free slot. */
  enqueue(worker: T): void {
    this.#shards.get(worker.shard)?.waiting.add(worker);
  }

  /** Like `enqueue`, but ahead of all new requests. */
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
