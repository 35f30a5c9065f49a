/**
 * Consumes one feed on one node. The consumer scans all entities that have waiting transitions, and
 * delivers a few of each. It keeps only one page of ids in memory, so neither a backlog nor a crash
 * affects it.
 *
 * A second scan retries the transitions that have failed. Their handlers may hang again, and the
 * first scan continues meanwhile.
 */
import { FeedError } from '../../errors/feeds.ts';
import { StoreError } from '../../errors/stores.ts';
import { DURABLE, FEEDS } from '../../limits.ts';
import type { Clock } from '../../ports.ts';
import type { InboxPosition, StoreSession, WaitingPage } from '../store/entity-store.ts';
import type { WaitingStep } from '../store/feed-session.ts';
import { Alarm } from '../support/timers.ts';
import { Delivery, type DeliveryHost } from './delivery.ts';
import { waitMsOf } from './retry-note.ts';

const SHARDS = Array.from({ length: DURABLE.shards }, (_, shard) => shard);
/** The delay after an empty scan doubles from `MIN_BACKOFF_MS` up to `MAX_BACKOFF_MS`. */
const MIN_BACKOFF_MS = 10;
const MAX_BACKOFF_MS = 500;
/**
 * How often the consumer polls for failed transitions, including those that failed on other nodes.
 */
const RETRY_POLL_MS = 5_000;
/**
 * After an empty scan the consumer waits this many times as long as the scan took, so that empty
 * scans use at most a fifth of the time. They can be slow while a database backup holds an old
 * snapshot.
 */
const COOLDOWN_FACTOR = 4;
const MAX_COOLDOWN_MS = 15_000;
/** A retryable store failure is reported after this time. A shorter one only delays the feed. */
const REPORT_AFTER_MS = 3_000;

export interface ConsumerHost
  extends Pick<DeliveryHost, 'queue' | 'clock' | 'limitMs' | 'handle' | 'isLocking'> {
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
   * When each of the two scans began to fail: `true` is the scan for retries, `false` the other
   * one. Infinity once the failure has been reported.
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
      tell: (key, error) => this.#report(key, error),
    };
  }

  /**
   * Scans soon, because this node has written new transitions. Those that other nodes write are
   * found by the next regular scan.
   */
  nudge(): void {
    this.#backoffMs = MIN_BACKOFF_MS;
    this.#fresh.soon();
  }

  /** Resolves when the running handlers have returned or timed out. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all([this.#fresh.stop(), this.#retries.stop()]);
  }

  async #scan(isParked: boolean): Promise<NextScan> {
    const { store, queue, clock } = this.#host;
    const startedAt = clock.now();
    let [taken, dueMs] = [0, RETRY_POLL_MS];
    let after: InboxPosition | null = null;
    try {
      do {
        const query = { kind: queue, isParked, shards: SHARDS, after, limit: FEEDS.keysInPage };
        const page: WaitingPage = await store.waiting(query);
        after = page.next;
        if (page.keys.length === 0 || this.#isStopped) continue;
        const { ready, waitMs } = await this.#readySteps(page.keys, isParked);
        dueMs = Math.min(dueMs, waitMs);
        const delivery = new Delivery(this.#delivery, ready);
        taken += await delivery.run();
        // Another consumer holds the feed's lock. Stop this scan, since that consumer finds these
        // transitions too.
        if (delivery.hasYielded) return { cooldownMs: FEEDS.turnMs, delayMs: MAX_BACKOFF_MS };
      } while (after !== null && !this.#isStopped);
    } catch (cause) {
      this.#storeFailed(cause, isParked);
      return { cooldownMs: MAX_BACKOFF_MS, delayMs: MAX_BACKOFF_MS };
    }
    const cooldownMs =
      taken > 0 ? 0 : Math.min(COOLDOWN_FACTOR * (clock.now() - startedAt), MAX_COOLDOWN_MS);
    this.#failingSince.delete(isParked);
    if (isParked) return { cooldownMs, delayMs: taken > 0 ? 0 : dueMs };
    this.#backoffMs = taken > 0 ? MIN_BACKOFF_MS : Math.min(2 * this.#backoffMs, MAX_BACKOFF_MS);
    return { cooldownMs, delayMs: taken > 0 ? 0 : this.#backoffMs };
  }

  /**
   * Returns each entity's transitions up to the first one that is waiting for a retry, and the
   * shortest of those waits.
   */
  async #readySteps(cursors: readonly InboxPosition[], isParked: boolean) {
    const { store, queue, clock } = this.#host;
    const keys = [...new Set(cursors.map(({ key }) => key))];
    const ready: WaitingStep[] = [];
    const held = new Set<string>();
    let waitMs = Number.POSITIVE_INFINITY;
    for (const step of await store.firstSteps(queue, keys, FEEDS.stepsInTurn)) {
      if (held.has(step.key)) continue;
      const ownMs = waitMsOf(step, clock.wallNow());
      if (step.note === null || (isParked && ownMs === 0)) ready.push(step);
      else {
        held.add(step.key);
        waitMs = Math.min(waitMs, ownMs);
      }
    }
    if (!isParked && held.size > 0) {
      // These entities have a failed transition that awaits its retry. Park their rows, which moves
      // them to the retry scan. Otherwise every regular scan would read them again.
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
   * Reports a failed transition, at a limited rate. If the handler's table is missing, for example,
   * every entity fails. The feed's lag statistics still count all of them.
   */
  #report(key: string, error: FeedError): void {
    const now = this.#host.clock.now();
    if (now >= this.#reports.until) this.#reports = { until: now + FEEDS.reportWindowMs, count: 0 };
    this.#reports.count += 1;
    // `late_query` is always reported: a handler ran a statement after its transaction had ended,
    // so that statement is lost and shows up nowhere else.
    const isLimited = error.reason !== 'late_query';
    if (!isLimited || this.#reports.count <= FEEDS.maxReported) this.#host.troubled(key, error);
  }
}

interface NextScan {
  /** The delay until the next scan, unless `soon` requests one earlier. */
  readonly delayMs: number;
  /** The minimum delay until the next scan, even if `soon` is called. */
  readonly cooldownMs: number;
}

/** Runs a scan repeatedly, one at a time. The scan function must not reject. */
class ScanLoop {
  readonly #clock: Clock;
  readonly #alarm: Alarm;
  #running: Promise<void> | null = null;
  #cooldownUntil = 0;
  #isRequested = false;
  #isStopped = false;

  constructor(clock: Clock, scan: () => Promise<NextScan>) {
    this.#clock = clock;
    this.#alarm = new Alarm(clock, () => {
      this.#isRequested = false;
      this.#running = scan().then(({ delayMs, cooldownMs }) => {
        this.#running = null;
        this.#cooldownUntil = clock.now() + cooldownMs;
        this.#schedule(this.#isRequested ? 0 : delayMs);
      });
    });
    this.#schedule(0);
  }

  soon(): void {
    this.#isRequested = true;
    if (this.#running === null) this.#schedule(0);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#alarm.stop();
    await this.#running;
  }

  /**
   * Schedules the next scan, at least 1 ms ahead. Otherwise a handler that keeps posting to its own
   * entity would stop a virtual clock from advancing.
   */
  #schedule(ms: number): void {
    if (this.#isStopped) return;
    this.#alarm.setWithin(Math.max(1, ms, this.#cooldownUntil - this.#clock.now()));
  }
}
