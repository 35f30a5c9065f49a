/** The deadline of a creation or a post, which may be one of very many in its tick. */
import { timeLimitMs } from '../../actors/association/deadlines.ts';
import { DURABLE } from '../../limits/durable.ts';
import type { Clock } from '../../ports.ts';

/** A deadline in `clock.now()` time. It may move to a later time, but never to an earlier one. */
export interface Deadline {
  readonly until: number;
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
 * A given timeout counts from the call. The default counts from the end of the caller's tick, since
 * no call completes while the caller's loop runs. While the call waits in a queue, the default also
 * restarts with each call that the queue completes. So a slow store fails no call, and an outage
 * fails all of them in the usual time.
 */
export class BurstDeadline implements Deadline {
  readonly tick: Tick;
  /** Null for the default. */
  readonly timeoutMs: number | null;
  readonly calledAt: number;
  #until: number;
  #queue: Progress | null = null;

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

  /** When half of a given timeout has passed. Null for the default, which a queue extends. */
  get urgentAt(): number | null {
    return this.timeoutMs === null ? null : this.calledAt + this.timeoutMs / 2;
  }

  /** Sets the queue in which the call waits. Null means that the call is being sent. */
  follow(queue: Progress | null): void {
    if (this.#queue !== null) this.#until = this.until;
    this.#queue = queue;
  }
}
