import type { Clock } from '../../ports.ts';
import { Alarm } from '../../support/alarm.ts';
import { marginOf } from './lease.ts';
import type { StoreReach } from './shard-host.ts';
import { type Stall, StallWatch } from './stall-watch.ts';

/**
 * After a stall (a blocked event loop or a paused process), the node waits at most this long for a
 * renewal of its lease before it aborts its entities' running work. The value is the timeout of one
 * statement to the store, so it allows for one renewal.
 */
const MAX_WAKE_MS = 1_000;

/**
 * Tracks whether this node reaches the store, and whether another node may be about to take its
 * shards. This node counts the lease duration from the moment it sent a renewal. Other nodes count
 * it from the moment they read that renewal, which is later. So this node stops its work before
 * they take over.
 */
export class ReachWatch {
  /**
   * The lease duration: the shortest time without a renewal after which another node may take over.
   * Assigning a new value does not reschedule the expiry timer. The next `confirm` does.
   */
  leaseMs: number;
  readonly #clock: Clock;
  readonly #changed: (reach: StoreReach) => void;
  readonly #alarm: Alarm;
  readonly #stalls: StallWatch;
  /** The first store failure since the last confirmed lease renewal; null if there was none. */
  #failure: { readonly cause: unknown } | null = null;
  #confirmedAtMs: number;
  #confirmedAtWallMs: number;
  /**
   * After a stall (a blocked event loop or a paused process), the node keeps its work running until
   * this time, while it waits for a renewal to show whether it still has its lease.
   */
  #wakingUntilMs = Number.NEGATIVE_INFINITY;
  #reported: StoreReach = { state: 'reachable' };

  constructor(clock: Clock, leaseMs: number, events: ReachEvents) {
    this.leaseMs = leaseMs;
    this.#clock = clock;
    this.#changed = events.changed;
    this.#alarm = new Alarm(clock, () => this.#report());
    this.#stalls = new StallWatch(clock, (stall) => {
      this.#resumeAfterStall(stall);
      events.stalled(stall);
    });
    this.#confirmedAtMs = clock.now();
    this.#confirmedAtWallMs = clock.wallNow();
  }

  /**
   * Whether this node reaches the store. It is computed on each read, and not by a timer, because
   * timers fire late in a process that was frozen.
   */
  get reach(): StoreReach {
    this.#stalls.check();
    const nowMs = this.#clock.now();
    if (this.#failure === null && nowMs < this.#safeUntilMs) return { state: 'reachable' };
    const cause = this.#failure?.cause ?? null;
    const isReplaceable = nowMs >= this.#deadlineMs;
    return { state: 'away', since: this.#confirmedAtWallMs, cause, isReplaceable };
  }

  /**
   * Records that the store has confirmed a registration or renewal of the lease, which this node
   * sent at `sentAtMs`. The lease duration counts from that time.
   */
  confirm(sentAtMs: number): void {
    this.#failure = null;
    // Replies may arrive out of order, so never move the confirmed time backwards.
    if (sentAtMs > this.#confirmedAtMs) {
      this.#confirmedAtMs = sentAtMs;
      this.#confirmedAtWallMs = this.#clock.wallNow() - (this.#clock.now() - sentAtMs);
    }
    this.#report();
  }

  fail(cause: unknown): void {
    // After a stall (a blocked event loop), the node gets extra time to renew its lease, unless
    // `#failure` is set. So check for a stall before setting it: this failure may be only a timeout
    // that the stall caused.
    this.#stalls.check();
    this.#failure ??= { cause };
    this.#report();
  }

  start(): void {
    this.#stalls.start();
  }

  stop(): void {
    this.#alarm.stop();
    this.#stalls.stop();
  }

  get #safeUntilMs(): number {
    return this.#confirmedAtMs + this.leaseMs - marginOf(this.leaseMs);
  }

  get #deadlineMs(): number {
    return Math.max(this.#safeUntilMs, this.#wakingUntilMs);
  }

  /**
   * Gives the node time for one more lease renewal after a stall (a blocked event loop), before it
   * aborts its entities' work. The node could not renew while stalled, but its lease may still be
   * active.
   *
   * The extra time is at most the lease's safety margin. For example, with a lease of 4 s, a node
   * normally aborts after 3.5 s without a renewal, and gets 0.5 s extra. So if the stall ends
   * within those 3.5 s, the node still aborts before its lease expires.
   */
  #resumeAfterStall({ sinceMs }: Stall): void {
    if (this.#failure !== null || sinceMs >= this.#deadlineMs) return;
    this.#wakingUntilMs = this.#clock.now() + Math.min(marginOf(this.leaseMs), MAX_WAKE_MS);
  }

  #report(): void {
    const { reach } = this;
    const before = this.#reported;
    this.#reported = reach;
    const isOver = reach.state === 'away' && reach.isReplaceable;
    if (isOver) this.#alarm.stop();
    else this.#alarm.set(Math.max(0, this.#deadlineMs - this.#clock.now()));
    if (flagsOf(before) !== flagsOf(reach)) this.#changed(reach);
  }
}

export interface ReachEvents {
  readonly changed: (reach: StoreReach) => void;
  readonly stalled: (stall: Stall) => void;
}

function flagsOf(reach: StoreReach): string {
  if (reach.state !== 'away') return reach.state;
  // `#report` notifies the listener only when this string changes. Include whether there is a
  // `cause`, so that the listener learns when a merely overdue renewal (no cause, as after a
  // blocked event loop) turns into a real failure of the store.
  return `away ${reach.isReplaceable} ${reach.cause === null}`;
}
