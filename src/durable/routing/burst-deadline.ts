/**
 * Deadlines for creations and posts. An application may make very many of these calls in one tick
 * of the event loop, so their default timeout is extended while they wait to be sent.
 */
import { timeLimitMs } from '../../actors/association/deadlines.ts';
import { DURABLE } from '../../limits/durable.ts';
import type { Clock } from '../../ports.ts';

/** A deadline in `clock.now()` time. It may move to a later time, but never to an earlier one. */
export interface Deadline {
  readonly until: number;
  /** Called when a creation is sent to the next owner of its shard. */
  moved?(now: number): void;
}

/** A queue of calls, with the time at which it last completed one. */
export interface Progress {
  progressAt: number;
}

/** Identifies a tick of the event loop. `endedAt` is negative infinity until the tick ends. */
export interface Tick {
  endedAt: number;
}

export class Ticks {
  readonly #clock: Clock;
  #current: Tick | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get current(): Tick {
    if (this.#current) return this.#current;
    const tick = { endedAt: Number.NEGATIVE_INFINITY };
    this.#current = tick;
    this.#clock.endOfTurn(() => {
      tick.endedAt = this.#clock.now();
      this.#current = null;
    });
    return tick;
  }
}

/**
 * The deadline of one creation or post. An explicit `timeoutMs` counts from the call. The default
 * timeout counts from the end of the caller's tick, since no call can complete while the caller's
 * loop still runs. While the call waits in a queue, the default timeout also restarts whenever that
 * queue completes a call. So a store that is merely slow makes no call time out, whereas in an
 * outage all calls time out after the usual time.
 */
export class BurstDeadline implements Deadline {
  readonly tick: Tick;
  /** The caller's explicit timeout. Null if the default applies. */
  readonly timeoutMs: number | null;
  readonly calledAt: number;
  #until: number;
  #queue: Progress | null = null;
  #hasMoved = false;

  /** @throws InvalidArgumentError */
  constructor(tick: Tick, now: number, timeoutMs: number | undefined) {
    this.tick = tick;
    this.calledAt = now;
    this.timeoutMs = timeoutMs === undefined ? null : timeLimitMs(timeoutMs);
    this.#until = now + (this.timeoutMs ?? DURABLE.askMs);
  }

  get until(): number {
    if (this.timeoutMs !== null) return this.#until;
    const { endedAt } = this.tick;
    const since = Math.max(endedAt, this.#queue?.progressAt ?? endedAt);
    return Math.max(this.#until, since + DURABLE.askMs);
  }

  /** Whether the caller allows less time than the default. */
  get isShort(): boolean {
    return this.timeoutMs !== null && this.timeoutMs < DURABLE.askMs;
  }

  /**
   * The time at which half of an explicit timeout has passed, and the call should stop waiting in
   * its queue. Null for the default timeout, which is extended instead.
   */
  get urgentAt(): number | null {
    return this.timeoutMs === null ? null : this.calledAt + this.timeoutMs / 2;
  }

  /** Sets the queue in which the call waits. Null means that the call is being sent. */
  follow(queue: Progress | null): void {
    if (this.#queue !== null) this.#until = this.until;
    this.#queue = queue;
  }

  /**
   * Restarts the default timeout, because the backlog of the former owner may have used it up. That
   * happens only once, so that the call ends while a deleted entity still recognizes its repeats.
   */
  moved(now: number): void {
    if (this.timeoutMs !== null || this.#hasMoved) return;
    this.#hasMoved = true;
    this.#until = Math.max(this.#until, now + DURABLE.askMs);
  }
}
