/**
 * Wakes the unloaded entities of one kind at the due times that the store has for them. An entity
 * is due when one of its delays fires, or when a crash has left its work unfinished.
 */
import type { Clock, Timer } from '../../ports.ts';
import { Alarm } from '../../support/alarm.ts';
import type { DueEntity, ShardName, StoreSession } from '../store/entity-store.ts';
import { ByShard } from '../support/by-shard.ts';
import type { Waking } from './waking.ts';

/**
 * Timers are set only for due times that are at most this far ahead. `DuePoll` finds the later ones
 * when they come closer.
 */
export const HORIZON_MS = 120_000;
/** The maximum number of due entities that one page of a poll has. */
const PAGE = 5_000;
/**
 * A poll stops reading further pages once it has set this many timers, at about 300 bytes each. The
 * next poll then runs when the last of those timers fires.
 */
const MAX_TIMERS = 10_000;
/**
 * The delay before the next poll for due entities, if a poll has failed or a due entity did not fit
 * into the full wake-up queue (`Waking`).
 */
const RETRY_MS = 200;

export class Alarms {
  readonly #store: Pick<StoreSession, 'due'>;
  readonly #clock: Clock;
  readonly #waking: Pick<Waking, 'add' | 'room'>;
  readonly #timers = new ByShard<Timer>();
  readonly #shards = new Map<number, ShardName>();
  /** The shards for which the store has yet to be asked which entities are due. */
  readonly #unread = new Map<number, ShardName>();
  /**
   * The shards that have not been polled since this node acquired them. Only the first poll of a
   * shard wakes its entities with the status `unreadable`. The previous owner could not read their
   * records, but this node may run a version of the machine that can.
   */
  readonly #fresh = new Set<number>();
  readonly #nextPoll: Alarm;
  #isReading = false;
  #isStopped = false;

  constructor(
    store: Pick<StoreSession, 'due'>,
    clock: Clock,
    waking: Pick<Waking, 'add' | 'room'>,
  ) {
    this.#store = store;
    this.#clock = clock;
    this.#waking = waking;
    this.#nextPoll = new Alarm(clock, () => this.poll());
  }

  /**
   * Starts watching a shard for due entities: after this node has acquired it, or after its
   * hand-over was cancelled.
   */
  add(kind: string, shard: number): void {
    const name = { kind, shard };
    this.#shards.set(shard, name);
    this.#unread.set(shard, name);
    this.#fresh.add(shard);
    this.#readSoon();
  }

  remove(kind: string, shard: number): void {
    this.#shards.delete(shard);
    this.#unread.delete(shard);
    this.#fresh.delete(shard);
    for (const timer of this.#timers.take(kind, shard)) this.#clock.clearTimeout(timer);
  }

  /** Sets a timer that wakes the entity at `due`, in milliseconds since 1970. */
  set(kind: string, shard: number, key: string, due: number): void {
    const waitMs = Math.max(0, due - this.#clock.wallNow());
    // Set no timer for a due time beyond `HORIZON_MS`. A later poll finds that entity again.
    if (waitMs > HORIZON_MS || !this.#shards.has(shard)) return;
    this.#clock.clearTimeout(this.#timers.delete(kind, shard, key) ?? null);
    const fire = () => {
      this.#timers.delete(kind, shard, key);
      this.#wake(key);
    };
    this.#timers.set(kind, shard, key, this.#clock.setTimeout(fire, Math.ceil(waitMs)));
  }

  /** Polls the store for due entities in all of this node's shards of the kind. */
  poll(): void {
    for (const [id, shard] of this.#shards) this.#unread.set(id, shard);
    this.#readSoon();
  }

  stop(): void {
    this.#isStopped = true;
    this.#nextPoll.stop();
    this.#shards.clear();
    for (const timer of this.#timers.all()) this.#clock.clearTimeout(timer);
    this.#timers.clear();
  }

  #wake(key: string): void {
    if (!this.#waking.add(key, 'due')) this.#nextPoll.setWithin(RETRY_MS);
  }

  /**
   * Starts the read at the end of this event-loop tick, so that shards that were acquired together
   * share one statement.
   */
  #readSoon(): void {
    if (this.#isReading || this.#isStopped) return;
    this.#isReading = true;
    this.#clock.endOfTurn(() => void this.#readAll());
  }

  async #readAll(): Promise<void> {
    while (this.#unread.size > 0 && !this.#isStopped) {
      const shards = new Map(this.#unread);
      this.#unread.clear();
      const nextMs = await this.#read(shards).catch(() => RETRY_MS);
      if (!this.#isStopped) this.#nextPoll.setWithin(nextMs);
    }
    this.#isReading = false;
  }

  /**
   * Reads the entities of these shards that are due within `HORIZON_MS`. It wakes those that are
   * already due, and sets timers for the others. Returns Infinity if it has read them all. If it
   * stops early at `MAX_TIMERS`, it returns the delay in ms until the next poll.
   */
  async #read(shards: ReadonlyMap<number, ShardName>): Promise<number> {
    const before = this.#clock.wallNow() + HORIZON_MS;
    let last: DueEntity | undefined;
    let timers = 0;
    for (let isComplete = false; !isComplete && !this.#isStopped;) {
      await this.#waking.room('due');
      const found = await this.#store.due([...shards.values()], before, PAGE, last);
      const now = this.#clock.wallNow();
      for (const { kind, key, shard, due, isUnreadable } of this.#isStopped ? [] : found) {
        if (isUnreadable && !this.#fresh.has(shard)) continue;
        if (due <= now) this.#wake(key);
        else this.set(kind, shard, key, due);
        if (due > now) timers += 1;
      }
      last = found.at(-1);
      isComplete = found.length < PAGE;
      if (!isComplete && last && timers >= MAX_TIMERS) return Math.max(RETRY_MS, last.due - now);
    }
    for (const id of shards.keys()) if (!this.#unread.has(id)) this.#fresh.delete(id);
    return Number.POSITIVE_INFINITY;
  }
}
