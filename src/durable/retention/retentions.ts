/**
 * This node's view of the retention of its kinds in one store. It reads the store when a kind
 * starts, when the settings in the leases change, when a shortening ends, and before each cleanup.
 */
import { isDeepStrictEqual } from 'node:util';
import { describeShortening, type PendingShortening } from '../../inventory/shortening.ts';
import { DURABLE } from '../../limits/durable.ts';
import type { Warning } from '../../node/charts/node-config.ts';
import type { Clock } from '../../ports.ts';
import { Alarm } from '../../support/alarm.ts';
import type { LeaseRow, StoreSession } from '../store/entity-store.ts';
import type { DeadLetterCutoffs, RetentionSession } from '../store/retention-session.ts';
import { backoffMs } from '../support/backoff.ts';
import { announcedFor, type RetainedKind } from './announced.ts';
import { DeletionCounts, type ReportDeleted } from './deletion-counts.ts';
import { type Reading, type Remembered, remember } from './remembered.ts';
import { deadLetterCutoff, fullyInForce, isAlarming } from './schedule.ts';
import { StoreClock } from './store-clock.ts';

/** The interval between deletions of expired rows from the store. */
const CLEAN_MS = 60_000;

export interface RetentionHost {
  readonly store: Pick<StoreSession, 'find' | 'deadLetters' | 'clean'> & RetentionSession;
  readonly clock: Clock;
  /**
   * If this node has not renewed its lease for this long, it may have missed a node with another
   * retention, and must read the retention again.
   */
  readonly gapMs: number;
  /** Only nodes with shards clean the store. */
  hasShards(): boolean;
  warn(warning: Warning): void;
  deleted: ReportDeleted;
  troubled(kind: string, error: unknown): void;
}

interface View {
  readonly kind: RetainedKind;
  /** The kind's retention as this node last read it. Null before the first read. */
  remembered: Remembered | null;
  /**
   * The time since which `remembered` may be outdated, on the monotonic clock. Null if it is
   * current.
   */
  doubtedAt: number | null;
  /**
   * Incremented whenever `remembered` may have become outdated. A read marks it as current again
   * only if this number has not changed since the read was sent.
   */
  doubts: number;
  /** The shortenings that this node has warned of, and that are still pending. */
  warned: readonly string[];
  isFailing: boolean;
}

export class Retentions {
  readonly #host: RetentionHost;
  readonly #time: StoreClock;
  readonly #counts: DeletionCounts;
  readonly #views = new Map<string, View>();
  readonly #alarm: Alarm;
  readonly #cleaning: Alarm;
  #reading: Promise<boolean> | null = null;
  /** When this node last saw the leases, on the monotonic clock. */
  #leasesAt: number;
  #retries = 0;
  #isStopped = false;

  constructor(host: RetentionHost) {
    const { clock } = host;
    this.#host = host;
    this.#time = new StoreClock(clock, host.warn);
    this.#counts = new DeletionCounts(clock, host.deleted);
    this.#leasesAt = clock.now();
    this.#alarm = new Alarm(clock, () => void this.#read());
    this.#cleaning = new Alarm(clock, () => void this.#clean());
    this.#cleaning.set(CLEAN_MS);
  }

  /**
   * Starts tracking a kind's retention. Call it before the node claims shards of the kind, because
   * claiming them erases the evidence of which node served the kind last.
   */
  serve(kind: RetainedKind): void {
    const doubtedAt = this.#host.clock.now();
    const view = { kind, remembered: null, doubtedAt, doubts: 0, warned: [], isFailing: false };
    this.#views.set(kind.name, view);
    this.#alarm.setWithin(0);
  }

  withdraw(kind: string): void {
    this.#views.delete(kind);
  }

  stop(): void {
    this.#isStopped = true;
    this.#alarm.stop();
    this.#cleaning.stop();
    this.#counts.stop();
  }

  /** Called with the active leases after each renewal. */
  renewed(leases: readonly LeaseRow[]): void {
    const hadGap = this.#hasGap;
    this.#leasesAt = this.#host.clock.now();
    for (const view of this.#views.values()) {
      const known = view.remembered?.announced;
      if (!hadGap && isDeepStrictEqual(known, announcedFor(view.kind, leases))) continue;
      view.doubts += 1;
      if (view.doubtedAt !== null) continue;
      view.doubtedAt = this.#leasesAt;
      this.#alarm.setWithin(0);
    }
  }

  /**
   * The current time for deciding what has expired, in milliseconds since 1970. It follows the
   * store's clock if this node's clock is ahead.
   */
  now(): number {
    return this.#time.now();
  }

  /** How far this node's wall clock is ahead of `now()`. */
  get leadMs(): number {
    return this.#time.leadMs;
  }

  /** The kind's retention. Null while it may be outdated: no entity may expire then. */
  of(kind: string): Remembered | null {
    const view = this.#views.get(kind);
    return view?.doubtedAt === null && !this.#hasGap ? view.remembered : null;
  }

  /** For how long `of` has returned null. */
  unknownForMs(kind: string): number {
    return this.#host.clock.now() - (this.#views.get(kind)?.doubtedAt ?? this.#leasesAt);
  }

  /** The time of the oldest history entries that have not expired, in milliseconds since 1970. */
  historySince(kind: string): number {
    const history = this.#views.get(kind)?.remembered?.history;
    const keepMs = history && fullyInForce(history);
    return keepMs ? Math.floor(this.now()) - keepMs : 0;
  }

  /**
   * The reductions of the kind's retention that are still being phased in, and that operators
   * should be warned of.
   */
  shortenings(kind: string): readonly PendingShortening[] {
    const remembered = this.#views.get(kind)?.remembered;
    if (!remembered) return [];
    return (['entities', 'history'] as const).flatMap((data) => {
      const { keepMs, shortening } = remembered[data];
      if (keepMs === null || !shortening || !isAlarming(remembered[data])) return [];
      const { formerMs, agreedMs, since, until } = shortening;
      return { data, keepMs, formerMs: agreedMs ?? formerMs, since, until };
    });
  }

  /** Counts an entity that `forgetAfterMs` has deleted. */
  expired(kind: string): void {
    this.#counts.add(kind, 'entities', 1);
  }

  get #hasGap(): boolean {
    return this.#host.clock.now() - this.#leasesAt > this.#host.gapMs || this.#time.hasJumped;
  }

  /** Resolves to true if the retention of all kinds is current. */
  #read(): Promise<boolean> {
    this.#reading ??= this.#readAll().then((isCurrent) => {
      this.#reading = null;
      const isSettled = isCurrent && [...this.#views.values()].every((v) => v.doubtedAt === null);
      if (!isSettled && !this.#isStopped) this.#alarm.setWithin(backoffMs(this.#retries));
      this.#retries = isSettled ? 0 : this.#retries + 1;
      return isCurrent;
    });
    return this.#reading;
  }

  async #readAll(): Promise<boolean> {
    const { store, clock } = this.#host;
    const asked = new Map(
      [...this.#views].map(([name, view]) => [name, [view, view.doubts] as const]),
    );
    const sentAt = clock.wallNow();
    // The store's health monitor reports lasting failures.
    const found = await store.readRetention([...asked.keys()]).catch(() => null);
    if (found === null) return false;
    const { now, rows, leases } = found;
    this.#time.read(now, sentAt);
    let isCurrent = true;
    for (const row of rows) {
      const [view, doubts] = asked.get(row.kind) ?? [];
      if (this.#isStopped || !view || view !== this.#views.get(row.kind)) continue;
      const isUpdated = await this.#update(view, { row, leases, now });
      if (!isUpdated) view.doubtedAt ??= clock.now();
      else if (view.doubts === doubts) view.doubtedAt = null;
      isCurrent &&= isUpdated;
    }
    return isCurrent;
  }

  async #update(view: View, reading: Reading): Promise<boolean> {
    const { name } = view.kind;
    try {
      const remembered = await remember(this.#host.store, view.kind, reading);
      view.isFailing = false;
      if (remembered === null || this.#isStopped) return false;
      view.remembered = remembered;
      for (const { shortening } of [remembered.entities, remembered.history]) {
        const leftMs = (shortening?.until ?? Infinity) - reading.now;
        if (leftMs < CLEAN_MS) this.#alarm.setWithin(leftMs);
      }
      this.#warnOfShortenings(view);
      return true;
    } catch (error) {
      if (!view.isFailing && !this.#isStopped) this.#host.troubled(name, error);
      view.isFailing = true;
      return false;
    }
  }

  #warnOfShortenings(view: View): void {
    const { name } = view.kind;
    const before = view.warned;
    view.warned = this.shortenings(name).map((shortening) => {
      const id = `${shortening.data} ${shortening.keepMs}`;
      const { problem, remedy } = describeShortening(shortening);
      const message = `the kind ${name}: ${problem} ${remedy}`;
      if (!before.includes(id)) this.#host.warn({ code: 'CHARTMESH_RETENTION', message });
      return id;
    });
  }

  /**
   * Dead letters stay as long as the finished entities of their kind. Like those, they are deleted
   * only by a node that serves the kind, because no other node knows the current retention.
   */
  #deadLetterCutoffs(): DeadLetterCutoffs {
    return [...this.#views.keys()].flatMap((kind) => {
      const entities = this.of(kind)?.entities;
      const keepMs = entities ? fullyInForce(entities) : null;
      return keepMs === null ? [] : [[kind, deadLetterCutoff(keepMs, this.now())] as const];
    });
  }

  async #clean(): Promise<void> {
    const { store, hasShards } = this.#host;
    try {
      // Read the retention before deleting anything: a restore of the database, or a node of an
      // older release, may have shortened the retention of a history.
      let isFull = (await this.#read()) && hasShards();
      while (isFull && !this.#isStopped) {
        const tally = this.#counts.add.bind(this.#counts);
        const changed = await store.clean(this.now(), tally, this.#deadLetterCutoffs());
        isFull = changed >= DURABLE.maxCleaned;
      }
    } catch {
      // The next cleanup deletes the rest. The store's health monitor reports lasting failures.
    }
    if (!this.#isStopped) this.#cleaning.set(CLEAN_MS);
  }
}
