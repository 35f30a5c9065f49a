import { unlessAborted } from '../../actors/association/on-abort.ts';
import { doneWithin, oncePerTurn, pauseBefore } from '../../actors/association/planned.ts';
import { isThenable } from '../../codec/realm.ts';
import { ActorEndedError, HandlerClosedError, KeyRequiredError } from '../../errors/handlers.ts';
import { ShardOverloadedError } from '../../errors/sharding.ts';
import { preview } from '../../errors.ts';
import { SHARDING } from '../../limits/sharding.ts';
import { LIMITS } from '../../limits.ts';
import type { Clock } from '../../ports.ts';
import { systemClock } from '../../system/clock.ts';
import { runWithoutContext } from '../../system/no-context.ts';
import type { Envelope } from '../envelope/envelope.ts';
import { Call } from '../transport/call.ts';
import { safeListener, timeOption } from '../transport/options.ts';
import { handlerFailure } from '../transport/send-errors.ts';
import type { ShardSubscription } from '../transport/shard-subscription.ts';
import type { HandlerContext, ServerHandler } from '../transport/transport.ts';
import { type KeyCache, keyCache, nextToEvict } from './key-cache.ts';
import {
  type CreateForKey,
  type KeyFailure,
  type KeyHandlerOptions,
  keyOf,
  warnOfKeyFailure,
} from './key-options.ts';
import { type HandlerLease, type KeyHandling, KeySlot } from './key-slot.ts';
import { PerKey } from './per-key.ts';

/** How often handlers are checked within `idleMs`. */
const CHECKS_PER_IDLE_TIME = 4;

export class KeyTable {
  readonly #create: CreateForKey;
  readonly #extract: (envelope: Envelope) => string;
  readonly #onError: (failure: KeyFailure) => void;
  /** Whether `onError` is the default, which emits process warnings. */
  readonly #warns: boolean;
  readonly #clock: Clock;
  /** The idle timeout. `Infinity` disables it. */
  readonly #idleMs: number;
  readonly #idleCheck: ReturnType<typeof pauseBefore>;
  readonly #slots: KeyCache;
  /** The queues of serial keys; null without the option `serial`. */
  readonly #queues: PerKey | null;
  /**
   * Evicted handlers that are still busy. The key's next message restores one; otherwise it ends.
   */
  readonly #evicted = new Map<string, KeySlot>();
  /** Keys with an ending handler. A new handler waits for the end. */
  readonly #closing = new Map<string, Promise<void>>();
  readonly #watched = new WeakSet<ShardSubscription>();
  readonly #scheduleSweep: () => void;
  #hasWarnedOfEviction = false;
  #closed: Promise<void> | null = null;
  /** True once the queues of serial keys are empty, since queued messages may create a handler. */
  #isClosed = false;

  constructor(create: CreateForKey, options: KeyHandlerOptions) {
    const { extract = keyOf, onError = warnOfKeyFailure, clock = systemClock } = options;
    const { idleMs = Number.POSITIVE_INFINITY } = options;
    this.#create = create;
    this.#extract = extract;
    this.#onError = safeListener('onError', onError);
    this.#warns = onError === warnOfKeyFailure;
    this.#clock = clock;
    const emptied = (key: string) => this.#retireEvicted(key);
    this.#queues = options.serial ? new PerKey({ maxWaiting: LIMITS.maxMailbox, emptied }) : null;
    const isEndless = idleMs === Number.POSITIVE_INFINITY;
    this.#idleMs = isEndless ? idleMs : timeOption({ idleMs }, 'idleMs', { idleMs });
    const checkMs = this.#idleMs / CHECKS_PER_IDLE_TIME;
    this.#idleCheck = pauseBefore(() => this.#retireIdle(), clock, checkMs);
    this.#scheduleSweep = oncePerTurn(clock, () => this.#retireMoved());
    this.#slots = keyCache(options);
  }

  get size(): number {
    return this.#slots.size;
  }

  get ending(): number {
    return this.#evicted.size + this.#closing.size;
  }

  handle(envelope: Envelope, context: HandlerContext): ReturnType<ServerHandler> {
    const key = this.#extract(envelope);
    if (this.#closed) throw new HandlerClosedError();
    if (key === '') throw new KeyRequiredError();
    if (this.#queues === null) return this.#dispatch(key, envelope, context);
    if (!this.#queues.hasRoom(key)) throw new ShardOverloadedError(envelope.shard, 'key');
    if (context instanceof Call) context.heldKey = key;
    const work = () => this.#dispatch(key, envelope, context);
    const queues = this.#queues;
    if (!queues.has(key) || !(context instanceof Call)) return queues.run(key, work, context);
    return context.parkUntilTurn((reacquire) =>
      queues.run(key, () => unlessAborted(reacquire(), context.signal, work), context),
    );
  }

  /** Passes a message to the handler of its key. */
  #dispatch(key: string, envelope: Envelope, context: HandlerContext): ReturnType<ServerHandler> {
    const subscription = context instanceof Call ? context.subscription : null;
    const slot = this.#current(key, subscription) ?? this.#open(key, envelope.shard, subscription);
    slot.callStarted();
    const done = () => {
      slot.callEnded(this.#clock.now());
      this.#retireEvicted(key);
    };
    try {
      const handling = slot.handling();
      const result = isThenable(handling)
        ? unlessAborted(handling, context.signal, ({ handle }) =>
            slot.claimForWaiting()
              ? handle(envelope, context)
              : this.#dispatch(key, envelope, context),
          )
        : handling.handle(envelope, context);
      if (!isThenable(result)) {
        done();
        return result;
      }
      const later = Promise.resolve(result);
      later.then(done, done);
      return later;
    } catch (error) {
      done();
      throw error;
    }
  }

  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    if (this.#queues) await doneWithin(SHARDING.actorEndMs, this.#queues.close(), this.#clock);
    this.#isClosed = true;
    this.#idleCheck.stop();
    for (const slot of [...this.#slots.values(), ...this.#evicted.values()]) this.#retire(slot);
    await Promise.all(this.#closing.values());
  }

  #current(key: string, subscription: ShardSubscription | null): KeySlot | undefined {
    const slot = this.#slots.get(key) ?? this.#restore(key);
    if (slot === undefined || slot.subscription === subscription) return slot;
    if (slot.hasMoved) {
      // The shard was released meanwhile, so another node may have newer state for the key.
      this.#retire(slot);
      return undefined;
    }
    this.#watchSubscription(slot, subscription);
    return slot;
  }

  /** Watches the subscription, to end the handler when the node releases the shard. */
  #watchSubscription(slot: KeySlot, subscription: ShardSubscription | null): void {
    slot.subscription = subscription;
    if (subscription === null || this.#watched.has(subscription)) return;
    this.#watched.add(subscription);
    void subscription.ended.then(this.#scheduleSweep);
  }

  #retireMoved(): void {
    for (const slot of [...this.#slots.values(), ...this.#evicted.values()])
      if (slot.hasMoved) this.#retire(slot);
  }

  /** @throws HandlerClosedError */
  #open(key: string, shard: number, subscription: ShardSubscription | null): KeySlot {
    if (this.#isClosed) throw new HandlerClosedError();
    const leave = (rest: PromiseLike<unknown> = Promise.resolve()) => {
      slot.endedItself(rest);
      // An ending handler already delays its successor.
      if (this.#remove(slot)) this.#delayCreation(key, rest);
    };
    const lease = { leave, inspect: subscription?.inspect ?? null, isWaiting: () => false };
    const slot: KeySlot = new KeySlot(
      key,
      lease,
      this.#createHandling(key, lease).catch((error: unknown) => {
        const failure = handlerFailure(shard, error, 'no');
        if (this.#remove(slot)) this.#queues?.refuseWaiting(key, failure);
        throw failure;
      }),
    );
    this.#watchSubscription(slot, subscription);
    this.#add(slot);
    this.#scheduleIdleCheck();
    return slot;
  }

  #add(slot: KeySlot): void {
    const removed = nextToEvict(this.#slots);
    if (removed) this.#slots.delete(removed.key);
    this.#slots.set(slot.key, slot);
    if (removed === undefined) return;
    if (removed.isWaiting) this.#reportEviction(removed);
    if (this.#isInUse(removed)) this.#evicted.set(removed.key, removed);
    else this.#end(removed);
  }

  /**
   * Reports the eviction of a machine with pending work. The default warning comes only once, since
   * every further key evicts another machine.
   */
  #reportEviction({ key }: KeySlot): void {
    if (this.#hasWarnedOfEviction && this.#warns) return;
    this.#hasWarnedOfEviction = true;
    const cause = new Error(
      `it had a pending delay or promise, as all ${this.#slots.size} others: raise \`cacheSize\``,
    );
    this.#onError({ key, error: new ActorEndedError('stopped', 'yes', { cause }) });
  }

  async #createHandling(key: string, lease: HandlerLease): Promise<KeyHandling> {
    // The slot must be stored before any code of the user runs.
    await this.#closing.get(key);
    const created = await this.#create(key, lease);
    const handling = typeof created === 'function' ? { handle: created } : created;
    if (typeof handling?.handle === 'function') return handling;
    throw new TypeError(`create must return a handler, got ${preview(created)}`);
  }

  /** A serial key is in use between two messages, since the next needs the same handler. */
  #isInUse(slot: KeySlot): boolean {
    return slot.isBusy || this.#queues?.has(slot.key) === true;
  }

  /** Ends a removed handler after the last message of its key, unless the handler waits. */
  #retireEvicted(key: string): void {
    const slot = this.#evicted.get(key);
    if (slot === undefined || this.#isInUse(slot)) return;
    if (slot.isWaiting && !slot.hasMoved) this.#restore(key);
    else this.#retire(slot);
  }

  /** Returns a busy handler to the cache. A new handler would have to wait for its end. */
  #restore(key: string): KeySlot | undefined {
    const slot = this.#evicted.get(key);
    if (slot === undefined) return undefined;
    this.#evicted.delete(key);
    this.#add(slot);
    return slot;
  }

  /** Returns false for a handler already ending. */
  #remove(slot: KeySlot): boolean {
    const home = [this.#slots, this.#evicted].find((slots) => slots.get(slot.key) === slot);
    return home?.delete(slot.key) === true;
  }

  #retire(slot: KeySlot): void {
    if (this.#remove(slot)) this.#end(slot);
  }

  #end(slot: KeySlot): void {
    // The message of another key may end this handler, which must not inherit its context.
    const ended = runWithoutContext(() => slot.end(this.#clock));
    this.#delayCreation(slot.key, ended);
  }

  /** Creates no new handler for the key until `rest` has settled. */
  #delayCreation(key: string, rest: PromiseLike<unknown>): void {
    const before = this.#closing.get(key);
    const ended = Promise.resolve(rest)
      .catch((error: unknown) => this.#onError({ key, error }))
      .then(() => before)
      .then(() => {
        if (this.#closing.get(key) === ended) this.#closing.delete(key);
      });
    this.#closing.set(key, ended);
  }

  /** Schedules the next idle check, as long as handlers exist. */
  #scheduleIdleCheck(): void {
    if (this.#idleMs < Number.POSITIVE_INFINITY && this.#slots.size > 0) this.#idleCheck.plan();
  }

  #retireIdle(): void {
    const now = this.#clock.now();
    for (const slot of [...this.#slots.values()]) {
      if (slot.lastUsedAt > now - this.#idleMs || this.#isInUse(slot)) continue;
      if (slot.isWaiting) slot.lastUsedAt = now;
      else this.#retire(slot);
    }
    this.#scheduleIdleCheck();
  }
}
