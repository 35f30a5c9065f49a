import type { Clock } from '../../ports.ts';
import { marginOf } from './lease.ts';
import type { StoreReach } from './shard-host.ts';
import { type Stall, StallWatch } from './stall-watch.ts';
import { Alarm } from './waits.ts';

/** The longest wait for a renewal after a stall: the time limit of one statement. */
const MAX_WAKE_MS = 1_000;

/**
 * The holder's view of its lease: whether this node reaches the store, and whether another node may
 * be about to take its shards. An observer counts the lease from the moment at which it reads a
 * renewal, and the holder from the earlier moment at which it sent that renewal.
 */
export class ReachWatch {
  /** The shortest time that any observer waits. A change takes effect with the next `confirm`. */
  leaseMs: number;
  readonly #clock: Clock;
  readonly #changed: (reach: StoreReach) => void;
  readonly #alarm: Alarm;
  readonly #stalls: StallWatch;
  /** The first failure since the last confirmed renewal. */
  #failure: { readonly cause: unknown } | null = null;
  #confirmedAtMs: number;
  #confirmedAtWallMs: number;
  /** After a stall: until when the node waits for the store to say whether the lease was taken. */
  #wakingUntilMs = Number.NEGATIVE_INFINITY;
  #told: StoreReach = { state: 'reachable' };

  constructor(clock: Clock, leaseMs: number, events: ReachEvents) {
    this.leaseMs = leaseMs;
    this.#clock = clock;
    this.#changed = events.changed;
    this.#alarm = new Alarm(clock, () => this.#tell());
    this.#stalls = new StallWatch(clock, (stall) => {
      this.#woke(stall);
      events.stalled(stall);
    });
    this.#confirmedAtMs = clock.now();
    this.#confirmedAtWallMs = clock.wallNow();
  }

  /** Computed on each read: the timers of a process that was frozen run late. */
  get reach(): StoreReach {
    this.#stalls.check();
    const nowMs = this.#clock.now();
    if (this.#failure === null && nowMs < this.#safeUntilMs) return { state: 'reachable' };
    const cause = this.#failure?.cause ?? null;
    const isReplaceable = nowMs >= this.#deadlineMs;
    return { state: 'away', since: this.#confirmedAtWallMs, cause, isReplaceable };
  }

  /** The store confirmed a statement that left this node at the given time. */
  confirm(sentAtMs: number): void {
    this.#failure = null;
    // Replies may overtake each other.
    if (sentAtMs > this.#confirmedAtMs) {
      this.#confirmedAtMs = sentAtMs;
      this.#confirmedAtWallMs = this.#clock.wallNow() - (this.#clock.now() - sentAtMs);
    }
    this.#tell();
  }

  fail(cause: unknown): void {
    // A statement that has timed out during a stall says nothing about the store.
    this.#stalls.check();
    this.#failure ??= { cause };
    this.#tell();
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
   * A stalled process could not renew, and its lease may still be untaken. So it keeps its work for
   * one more renewal. The wait is within the margin: if the stall ends before the deadline, the
   * node still gives up before its lease expires.
   */
  #woke({ sinceMs }: Stall): void {
    if (this.#failure !== null || sinceMs >= this.#deadlineMs) return;
    this.#wakingUntilMs = this.#clock.now() + Math.min(marginOf(this.leaseMs), MAX_WAKE_MS);
  }

  #tell(): void {
    const { reach } = this;
    const before = this.#told;
    this.#told = reach;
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
  // After a pause of this process, the first failure shows that the store is away, too.
  return `away ${reach.isReplaceable} ${reach.cause === null}`;
}
