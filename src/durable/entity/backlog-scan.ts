/**
 * Finds the entities of one kind whose steps are queued, and of which this node has no tickets, as
 * after a takeover. It wakes them oldest first, and each then queues its steps and sleeps again.
 * The poll for due entities skips them, so that a long backlog does not hold up delays.
 */
import type { Clock } from '../../ports.ts';
import { DUE_BAND, isQueuedDue } from '../record/due-times.ts';
import type { DueEntity, ShardName, StoreSession } from '../store/entity-store.ts';
import { backoffMs, pause } from '../support/timers.ts';
import type { Waking } from './waking.ts';

/** The most entities that one statement returns. */
const PAGE = 5_000;
/**
 * The first entities to load get the free permits. So a scan wakes them in growing rounds, and
 * pauses after each, so that the oldest ones get ahead.
 */
const ROUND_PAUSE_MS = 25;

export interface ScanHost {
  readonly store: Pick<StoreSession, 'due'>;
  readonly clock: Clock;
  readonly waking: Pick<Waking, 'add' | 'room'>;
  /** Whether the entity is neither loaded nor asleep with tickets. */
  isUnknown(entity: DueEntity): boolean;
}

export class BacklogScan implements Pick<StoreSession, 'due'> {
  readonly #host: ScanHost;
  /** The shards that wait for a scan. */
  readonly #unread = new Map<number, ShardName>();
  /** Unreadable entities are woken only by the first scan after this node has got their shard. */
  readonly #scanned = new Set<number>();
  #isScanning = false;
  #isStopped = false;

  constructor(host: ScanHost) {
    this.#host = host;
  }

  /**
   * Like `due` of the store, without the queued entities. If the shards have any, it starts a scan.
   * So each poll also finds those that this node has lost track of.
   */
  readonly due: StoreSession['due'] = async (shards, before, limit, after) => {
    const { store } = this.#host;
    const page = await store.due(shards, before, limit, after);
    const [first] = page;
    if (first === undefined || !isQueuedDue(first.due)) return page;
    for (const each of shards) this.#unread.set(each.shard, each);
    void this.#scanAll();
    if (page.length < limit) return page.filter(({ due }) => !isQueuedDue(due));
    return store.due(shards, before, limit, { ...first, due: -DUE_BAND - 1 });
  };

  gained(shard: number): void {
    this.#scanned.delete(shard);
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #scanAll(): Promise<void> {
    if (this.#isScanning) return;
    this.#isScanning = true;
    while (this.#unread.size > 0 && !this.#isStopped) {
      const shards = [...this.#unread.values()];
      this.#unread.clear();
      await this.#scan(shards);
    }
    this.#isScanning = false;
  }

  async #scan(shards: readonly ShardName[]): Promise<void> {
    const { waking, clock, isUnknown } = this.#host;
    let [woken, roundEnd] = [0, 1];
    let last: DueEntity | undefined;
    do {
      const page = await this.#page(shards, last);
      for (const entity of page) {
        const isTried = entity.isUnreadable && this.#scanned.has(entity.shard);
        if (isTried || !isUnknown(entity)) continue;
        await waking.room();
        if (this.#isStopped) return;
        waking.add(entity.key, false);
        woken += 1;
        if (woken < roundEnd) continue;
        roundEnd += 2 * woken;
        await pause(clock, ROUND_PAUSE_MS);
      }
      last = page[PAGE - 1];
    } while (last !== undefined);
    for (const { shard } of shards) this.#scanned.add(shard);
  }

  /** Retries until the store responds, whose health monitor reports lasting failures. */
  async #page(shards: readonly ShardName[], after?: DueEntity): Promise<readonly DueEntity[]> {
    const { store, clock } = this.#host;
    for (let failures = 0; !this.#isStopped; failures += 1) {
      try {
        return await store.due(shards, -DUE_BAND, PAGE, after);
      } catch {
        if (!this.#isStopped) await pause(clock, backoffMs(failures));
      }
    }
    return [];
  }
}
