/**
 * Wakes the entities of a kind that sleep, at the times that the store has for them: a delay is
 * due, or a crash has left work over.
 */
import type { Clock, Timer } from '../../ports.ts';
import { Alarm } from '../ownership/waits.ts';
import type { DueEntity, ShardName, StoreSession } from '../store/entity-store.ts';
import { ByShard, idOf } from './by-shard.ts';
import type { Waking } from './waking.ts';

/** Between two looks at what is due. A look covers the time until the one after the next. */
const LOOK_MS = 60_000;
/** Entities in one statement of a look. */
const PAGE = 5_000;
/** Timers, some 300 bytes each. With more, the next look comes when the last of them rings. */
const MAX_TIMERS = 10_000;
/** After a failed look, and after one that has left entities out. */
const RETRY_MS = 200;

export class Alarms {
  readonly #store: Pick<StoreSession, 'due'>;
  readonly #clock: Clock;
  readonly #waking: Pick<Waking, 'add' | 'room'>;
  readonly #timers = new ByShard<Timer>();
  readonly #shards = new Map<string, ShardName>();
  /** Those whose due work has to be read. */
  readonly #unread = new Map<string, ShardName>();
  /**
   * Never read since this node got them. Its machine may read records that the last one could not.
   */
  readonly #fresh = new Set<string>();
  readonly #nextLook: Alarm;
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
    this.#nextLook = new Alarm(clock, () => this.look());
  }

  /** This node serves the shard from here on, or goes on serving it. */
  add(kind: string, shard: number): void {
    const id = idOf(kind, shard);
    this.#shards.set(id, { kind, shard });
    this.#unread.set(id, { kind, shard });
    this.#fresh.add(id);
    this.#readSoon();
  }

  remove(kind: string, shard: number): void {
    const id = idOf(kind, shard);
    this.#shards.delete(id);
    this.#unread.delete(id);
    this.#fresh.delete(id);
    for (const timer of this.#timers.take(kind, shard)) this.#clock.clearTimeout(timer);
  }

  /** `due`: in milliseconds since 1970. */
  set(kind: string, shard: number, key: string, due: number): void {
    const waitMs = Math.max(0, due - this.#clock.wallNow());
    // A later look finds what is further away.
    if (waitMs > 2 * LOOK_MS || !this.#shards.has(idOf(kind, shard))) return;
    this.#clock.clearTimeout(this.#timers.delete(kind, shard, key) ?? null);
    const ring = () => {
      this.#timers.delete(kind, shard, key);
      this.#wake(key);
    };
    this.#timers.set(kind, shard, key, this.#clock.setTimeout(ring, Math.ceil(waitMs)));
  }

  /** Reads what is due in all shards. */
  look(): void {
    for (const [id, shard] of this.#shards) this.#unread.set(id, shard);
    this.#readSoon();
  }

  stop(): void {
    this.#isStopped = true;
    this.#nextLook.stop();
    this.#shards.clear();
    for (const timer of this.#timers.all()) this.#clock.clearTimeout(timer);
    this.#timers.clear();
  }

  #wake(key: string): void {
    if (!this.#waking.add(key, false)) this.#nextLook.setWithin(RETRY_MS);
  }

  /** Several shards come in a turn, and share a statement. */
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
      if (!this.#isStopped) this.#nextLook.setWithin(nextMs);
    }
    this.#isReading = false;
  }

  /** Returns the time until the next look. */
  async #read(shards: ReadonlyMap<string, ShardName>): Promise<number> {
    const before = this.#clock.wallNow() + 2 * LOOK_MS;
    let last: DueEntity | undefined;
    let timers = 0;
    for (let isWhole = false; !isWhole && !this.#isStopped; ) {
      await this.#waking.room();
      const found = await this.#store.due([...shards.values()], before, PAGE, last);
      const now = this.#clock.wallNow();
      for (const { kind, key, shard, due, isUnreadable } of this.#isStopped ? [] : found) {
        if (isUnreadable && !this.#fresh.has(idOf(kind, shard))) continue;
        if (due <= now) this.#wake(key);
        else this.set(kind, shard, key, due);
        if (due > now) timers += 1;
      }
      last = found.at(-1);
      isWhole = found.length < PAGE;
      if (!isWhole && last && timers >= MAX_TIMERS)
        return Math.min(LOOK_MS, Math.max(RETRY_MS, last.due - now));
    }
    for (const id of shards.keys()) if (!this.#unread.has(id)) this.#fresh.delete(id);
    return LOOK_MS;
  }
}
