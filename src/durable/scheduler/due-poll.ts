/**
 * Finds the kinds with entities that become due soon. All kinds of a store share one statement, so
 * that the traffic of an idle node does not grow with their number.
 */
import type { Clock } from '../../ports.ts';
import { Alarm } from '../../support/alarm.ts';
import type { DueEntity, ShardName, StoreSession } from '../store/entity-store.ts';
import { type Alarms, HORIZON_MS } from './alarms.ts';

/**
 * The poll interval. Each poll finds the entities that become due within the next `HORIZON_MS`.
 * With an interval of half that time, the polls overlap, so no due time is missed if one is late.
 */
const POLL_MS = HORIZON_MS / 2;

interface Read {
  readonly shards: readonly ShardName[];
  readonly before: number;
  readonly limit: number;
  readonly resolve: (page: readonly DueEntity[] | Promise<readonly DueEntity[]>) => void;
}

type AlarmsByKind = ReadonlyMap<string, { readonly alarms: Pick<Alarms, 'poll'> }>;

export class DuePoll {
  readonly #store: Pick<StoreSession, 'due'>;
  readonly #clock: Clock;
  readonly #kinds: AlarmsByKind;
  readonly #alarm: Alarm;
  /** The reads that wait for the next shared statement: at most one for each kind. */
  readonly #reads: Read[] = [];
  #isReading = false;
  #isStopped = false;

  /** `kinds` is a live map, so each poll covers the kinds that are served at that time. */
  constructor(store: Pick<StoreSession, 'due'>, clock: Clock, kinds: AlarmsByKind) {
    this.#store = store;
    this.#clock = clock;
    this.#kinds = kinds;
    this.#alarm = new Alarm(clock, () => this.#poll());
    this.#alarm.set(POLL_MS);
  }

  stop(): void {
    this.#isStopped = true;
    this.#alarm.stop();
  }

  /**
   * Like `StoreSession.due`, for the shards of one kind. The first pages of all kinds share a
   * statement. Later pages do not, nor do the scans of backlogs, whose due times are negative.
   */
  readonly due: StoreSession['due'] = (shards, before, limit, after) => {
    if (after !== undefined || before < 0) return this.#store.due(shards, before, limit, after);
    if (!this.#isReading) this.#clock.afterPoll(() => void this.#readAll());
    this.#isReading = true;
    return new Promise((resolve) => this.#reads.push({ shards, before, limit, resolve }));
  };

  async #readAll(): Promise<void> {
    while (this.#reads.length > 0 && !this.#isStopped) await this.#share(this.#reads.splice(0));
    for (const { resolve } of this.#reads.splice(0)) resolve([]);
    this.#isReading = false;
  }

  async #share(reads: readonly Read[]): Promise<void> {
    const shards = reads.flatMap((read) => read.shards);
    const before = Math.max(...reads.map((read) => read.before));
    const limit = Math.min(...reads.map((read) => read.limit));
    const statement = this.#store.due(shards, before, limit);
    const page = await statement.catch(() => null);
    for (const read of reads) {
      const own = page?.filter(({ kind }) => kind === read.shards[0]?.kind);
      const isFull = page?.length === limit;
      if (this.#isStopped) read.resolve([]);
      else if (reads.length === 1) read.resolve(statement);
      else if (own && !isFull) read.resolve(own.filter(({ due }) => due < read.before));
      // Other kinds have filled the page, so this kind shares the next statement without them.
      else if (own?.length === 0) this.#reads.push(read);
      // Query this kind alone. Either the page is full and may lack some of its rows, or the shared
      // statement has failed, possibly because it was too large.
      else read.resolve(this.#store.due(read.shards, read.before, read.limit));
    }
  }

  #poll(): void {
    this.#alarm.set(POLL_MS);
    for (const { alarms } of this.#kinds.values()) alarms.poll();
  }
}
