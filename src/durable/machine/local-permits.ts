/**
 * A semaphore that limits attempts within one process. It implements a step's option `concurrency`,
 * and also a `limit()` when the machine runs in plain XState.
 */
import type { Timers } from './attempts.ts';
import type { LimitOptions } from './limit.ts';
import { Permits, type Ticket } from './permits.ts';

export interface PermitClock extends Timers<unknown> {
  now(): number;
}

const NO_LIMIT = Number.POSITIVE_INFINITY;

export class LocalPermits extends Permits {
  readonly #rules: LimitOptions;
  readonly #clock: PermitClock;
  readonly #running = new Set<Ticket>();
  /** The number of permits that each group holds. It is kept only if `perGroup` is set. */
  readonly #groups = new Map<string, number>();
  /**
   * The sliding window of the rate limit. For each recently started attempt, it holds the time at
   * which that attempt stops counting against the rate. The times are in ascending order.
   */
  readonly #window: number[] = [];
  #rateTimer: { readonly timer: unknown } | null = null;
  #isAdmitting = false;

  /**
   * `isWatched` turns on the warning about attempts that hold a permit long past their timeout. It
   * is false in plain XState, which has nowhere to report warnings.
   */
  constructor(rules: LimitOptions, clock: PermitClock, isWatched: boolean) {
    super(isWatched ? clock : null);
    this.#rules = rules;
    this.#clock = clock;
  }

  protected get running(): Iterable<Ticket> {
    return this.#running;
  }

  enter(ticket: Ticket): boolean {
    const isFree = this.#hasRoom() && this.#hasRoomFor(ticket.group) && this.#next() === undefined;
    if (isFree) this.#grant(ticket);
    else this.queue.add(ticket);
    this.#setTimers();
    return isFree;
  }

  start(): boolean {
    return true;
  }

  leave(ticket: Ticket): void {
    if (this.queue.remove(ticket)) this.#setTimers();
    if (!this.#running.delete(ticket)) return;
    this.#count(ticket.group, -1);
    this.#admit();
  }

  #admit(): void {
    // A `granted` callback may release its permit at once, which calls `#admit` again. Return early
    // then, because on a long queue that recursion would overflow the stack.
    if (this.#isAdmitting) return;
    this.#isAdmitting = true;
    try {
      while (this.#hasRoom()) {
        const group = this.#next();
        const ticket = group === undefined ? undefined : this.queue.take(group);
        if (ticket === undefined) break;
        this.#grant(ticket);
        ticket.holder.granted();
      }
    } finally {
      this.#isAdmitting = false;
      this.#setTimers();
    }
  }

  /**
   * The waiting group to serve next. Groups are served round-robin, and those that have reached
   * their `perGroup` limit are skipped.
   */
  #next(): string | undefined {
    if (this.queue.size === 0) return undefined;
    for (const [group] of this.queue.groups()) if (this.#hasRoomFor(group)) return group;
    return undefined;
  }

  #hasRoom(): boolean {
    return this.#running.size < (this.#rules.concurrency ?? NO_LIMIT) && this.#rateWaitMs() === 0;
  }

  #hasRoomFor(group: string): boolean {
    return (this.#groups.get(group) ?? 0) < (this.#rules.perGroup ?? NO_LIMIT);
  }

  #rateWaitMs(): number {
    const { rate } = this.#rules;
    if (rate === undefined) return 0;
    const now = this.#clock.now();
    while ((this.#window[0] ?? NO_LIMIT) <= now) this.#window.shift();
    return this.#window.length < rate.count ? 0 : (this.#window[0] ?? now) - now;
  }

  #grant(ticket: Ticket): void {
    const { rate } = this.#rules;
    this.#running.add(ticket);
    this.#count(ticket.group, 1);
    if (rate) this.#window.push(this.#clock.now() + rate.perMs);
  }

  #count(group: string, change: number): void {
    if (this.#rules.perGroup === undefined) return;
    const count = (this.#groups.get(group) ?? 0) + change;
    if (count > 0) this.#groups.set(group, count);
    else this.#groups.delete(group);
  }

  /**
   * Starts or stops the timers for the rate limit and for overdue attempts. They run only while
   * attempts are waiting, so that they do not keep an idle process alive.
   */
  #setTimers(): void {
    this.watchHolders();
    if (this.#rateTimer) this.#clock.clearTimeout(this.#rateTimer.timer);
    this.#rateTimer = null;
    if (this.queue.size === 0 || this.#rules.rate === undefined) return;
    const waitMs = this.#rateWaitMs();
    const isBlocked = waitMs === 0 && (!this.#hasRoom() || this.#next() === undefined);
    if (isBlocked) return;
    this.#rateTimer = { timer: this.#clock.setTimeout(() => this.#admit(), waitMs) };
  }
}
