/**
 * Consumes one feed on one node. The consumer scans all entities that have waiting transitions, and
 * delivers a few transitions of each. It reads the entities one page at a time, so a backlog costs
 * no memory. A transition stays in the store until it is handled, so a crash loses nothing.
 *
 * Failed transitions are retried by a second, separate scan. So a retry that hangs does not block
 * the delivery of new transitions. A scan that keeps finding nothing sleeps until it is woken.
 */
import { FeedError } from '../../errors/feeds.ts';
import { StoreError } from '../../errors/stores.ts';
import { DURABLE } from '../../limits/durable.ts';
import { FEEDS } from '../../limits/transitions.ts';
import type { InboxPosition, StoreSession, WaitingPage } from '../store/entity-store.ts';
import type { WaitingEntry } from '../store/feed-session.ts';
import { Delivery, type DeliveryHost } from './delivery.ts';
import { waitMsOf } from './retry-note.ts';
import { cooldownAfter, type NextScan, POLL_MS, ScanLoop } from './scan-loop.ts';

const SHARDS = Array.from({ length: DURABLE.shards }, (_, shard) => shard);
/** The delay after an empty scan doubles from `MIN_BACKOFF_MS` up to `POLL_MS`. */
const MIN_BACKOFF_MS = 10;
/**
 * The delay between scans while another consumer has locked the whole feed. A consumer takes that
 * lock for a while after its handler has timed out on a row lock, so that consumers stop
 * blocking each other. The delay is long, because scans only slow the lock's holder down. They are
 * still needed, in case the holder stops.
 */
const STANDBY_POLL_MS = 2_000;
/** While any failed transition awaits its retry, the scan for retries runs at least this often. */
const RETRY_POLL_MS = 5_000;
/**
 * A retryable store failure is reported once it has lasted this long. A shorter failure only delays
 * the feed.
 */
const REPORT_AFTER_MS = 3_000;

export interface ConsumerHost
  extends Pick<DeliveryHost, 'queue' | 'clock' | 'limitMs' | 'handle' | 'batch' | 'isLocking'>,
    Pick<DeliveryHost, 'isSecret' | 'failed'> {
  readonly store: Pick<StoreSession, 'waiting' | 'park' | 'firstSteps' | 'beginFeed'>;
  /** Reports a problem. `key` is null if it concerns the whole feed and not one entity. */
  troubled(key: string | null, error: FeedError): void;
}

export class Consumer {
  readonly #host: ConsumerHost;
  readonly #delivery: DeliveryHost;
  readonly #fresh: ScanLoop;
  readonly #retries: ScanLoop;
  #backoffMs = MIN_BACKOFF_MS;
  /**
   * Since when each scan has been getting store errors. The key is `true` for the scan that retries
   * failed transitions, and `false` for the scan for new ones. The time is set to Infinity after
   * the error has been reported, so that it is reported only once.
   */
  readonly #failingSince = new Map<boolean, number>();
  #reports = { until: 0, count: 0 };
  #exclusiveUntil = 0;
  #isStopped = false;

  constructor(host: ConsumerHost) {
    this.#host = host;
    this.#fresh = new ScanLoop(host.clock, () => this.#scan(false));
    this.#retries = new ScanLoop(host.clock, () => this.#scan(true));
    this.#delivery = {
      ...host,
      isStopped: () => this.#isStopped,
      isExclusive: () => host.clock.now() < this.#exclusiveUntil,
      conflicted: () => {
        this.#exclusiveUntil = host.clock.now() + FEEDS.exclusiveMs;
      },
      parked: () => this.#retries.soon(),
      report: (key, error) => this.#report(key, error),
    };
  }

  /**
   * Scans soon, because this node has written new transitions. Transitions that other nodes write
   * are found by the next regular scan.
   */
  notify(): void {
    this.#backoffMs = MIN_BACKOFF_MS;
    this.#fresh.soon();
  }

  /**
   * Called when the shared poll (see `feed-poll.ts`) has found waiting transitions for this feed.
   * `isParked` is true if they await a retry, which has a separate scan.
   */
  wake(isParked: boolean): void {
    (isParked ? this.#retries : this.#fresh).wake();
  }

  /** Stops both scans, and resolves when the running handlers have returned or timed out. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all([this.#fresh.stop(), this.#retries.stop()]);
  }

  get #batchSize(): number {
    return this.#host.batch?.size ?? 1;
  }

  async #scan(isParked: boolean): Promise<NextScan> {
    const { store, queue, clock } = this.#host;
    const startedAt = clock.now();
    const limit = Math.max(FEEDS.keysInPage, this.#batchSize);
    let [taken, dueMs] = [0, RETRY_POLL_MS];
    let isEmpty = true;
    let after: InboxPosition | null = null;
    try {
      do {
        const query = { kind: queue, isParked, shards: SHARDS, after, limit };
        const page: WaitingPage = await store.waiting(query);
        after = page.next;
        if (page.keys.length === 0 || this.#isStopped) continue;
        isEmpty = false;
        const { ready, waitMs } = await this.#readyEntries(page.keys, isParked);
        dueMs = Math.min(dueMs, waitMs);
        const delivery = new Delivery(this.#delivery, ready);
        taken += await delivery.run();
        // Stop the scan if another consumer holds the lock on the whole feed, since that consumer
        // will find the same transitions.
        if (delivery.hasYielded) return { cooldownMs: FEEDS.sliceMs, delayMs: STANDBY_POLL_MS };
      } while (after !== null && !this.#isStopped);
    } catch (cause) {
      this.#storeFailed(cause, isParked);
      return { cooldownMs: POLL_MS, delayMs: POLL_MS };
    }
    const lingerMs = taken < this.#batchSize ? FEEDS.lingerMs : 0;
    const cooldownMs = taken > 0 ? lingerMs : cooldownAfter(clock.now() - startedAt);
    this.#failingSince.delete(isParked);
    const isIdle = isEmpty && (isParked || this.#backoffMs === POLL_MS);
    if (isIdle) return { cooldownMs, delayMs: Number.POSITIVE_INFINITY };
    if (isParked) return { cooldownMs, delayMs: taken > 0 ? 0 : dueMs };
    this.#backoffMs = taken > 0 ? MIN_BACKOFF_MS : Math.min(2 * this.#backoffMs, POLL_MS);
    return { cooldownMs, delayMs: taken > 0 ? 0 : this.#backoffMs };
  }

  /**
   * Returns the transitions that can be delivered now: for each entity, those before the first one
   * that is waiting for a retry. It also returns the time until the earliest of those retries.
   */
  async #readyEntries(cursors: readonly InboxPosition[], isParked: boolean) {
    const { store, queue, clock } = this.#host;
    const keys = [...new Set(cursors.map(({ key }) => key))];
    const ready: WaitingEntry[] = [];
    const held = new Set<string>();
    let waitMs = Number.POSITIVE_INFINITY;
    // Read more transitions of each entity if there are too few entities to fill a batch.
    const limit = Math.max(FEEDS.entriesPerEntity, Math.ceil(this.#batchSize / keys.length));
    for (const entry of await store.firstSteps(queue, keys, limit)) {
      if (held.has(entry.key)) continue;
      const ownMs = waitMsOf(entry, clock.wallNow());
      if (entry.note === null || (isParked && ownMs === 0)) ready.push(entry);
      else {
        held.add(entry.key);
        waitMs = Math.min(waitMs, ownMs);
      }
    }
    if (!isParked && held.size > 0) {
      // These entities have a failed transition that awaits its retry. Mark their rows as parked,
      // so that only the scan for retries reads them. Otherwise every regular scan would read them
      // again.
      await store.park(
        queue,
        cursors.filter(({ key }) => held.has(key)),
      );
    }
    return { ready, waitMs };
  }

  #storeFailed(cause: unknown, isParked: boolean): void {
    const { clock, queue, troubled } = this.#host;
    if (this.#isStopped) return;
    const isTransient = StoreError.is(cause) && cause.retryable;
    if (isTransient && isParked) return;
    const since = this.#failingSince.get(isParked) ?? clock.now();
    const isPersistent = clock.now() - since >= (isTransient ? REPORT_AFTER_MS : 0);
    this.#failingSince.set(isParked, isPersistent ? Number.POSITIVE_INFINITY : since);
    if (isPersistent) troubled(null, new FeedError(queue, 'store', { cause }));
  }

  /**
   * Reports that the handler has failed for a transition. Reports are rate-limited, because one
   * cause, such as a missing table, can make the handler fail for every entity. Failures that go
   * unreported still show in the statistics of the feed's backlog.
   */
  #report(key: string | null, error: FeedError): void {
    const now = this.#host.clock.now();
    if (now >= this.#reports.until) this.#reports = { until: now + FEEDS.reportWindowMs, count: 0 };
    this.#reports.count += 1;
    // The error `late_query` is exempt from the rate limit. It means that a handler ran a statement
    // after its transaction had ended. That statement is lost, and nothing else would show it.
    const isLimited = error.reason !== 'late_query';
    if (!isLimited || this.#reports.count <= FEEDS.maxReported) this.#host.troubled(key, error);
  }
}
