/**
 * A semaphore that limits attempts within one process. It implements a step's option `concurrency`,
 * and also a `limit()` when the machine runs in plain XState.
 */
import type { Timers } from './attempts.ts';
import { type AnyLimit, type Rate, ratesOf } from './limit.ts';
import { Permits, type Ticket } from './permits.ts';

export interface PermitClock extends Timers<unknown> {
  now(): number;
}

type Rules = Pick<AnyLimit, 'concurrency' | 'rate' | 'perNode' | 'perGroup' | 'groupRate'>;

const NO_LIMIT = Number.POSITIVE_INFINITY;

/** The sliding window of one rate. */
class RateWindow {
  readonly #rate: Rate;
  /** For each recently started attempt, when it stops counting against the rate, oldest first. */
  readonly #ends: number[] = [];

  constructor(rate: Rate) {
    this.#rate = rate;
  }

  add(now: number): void {
    this.#ends.push(now + this.#rate.perMs);
  }

  isEmpty(now: number): boolean {
    return (this.#ends.at(-1) ?? now) <= now;
  }

  waitMs(now: number): number {
    while ((this.#ends[0] ?? NO_LIMIT) <= now) this.#ends.shift();
    return this.#ends.length < this.#rate.count ? 0 : (this.#ends[0] ?? now) - now;
  }
}

export class LocalPermits extends Permits {
  readonly #rules: Rules;
  readonly #clock: PermitClock;
  readonly #running = new Set<Ticket>();
  /** The number of permits that each group holds. It is kept only if `perGroup` is set. */
  readonly #groups = new Map<string, number>();
  readonly #windows: readonly RateWindow[];
  /** The windows of `groupRate`, in the order of their last start. */
  readonly #groupWindows = new Map<string, RateWindow>();
  #pausedUntil = Number.NEGATIVE_INFINITY;
  #rateTimer: { readonly timer: unknown } | null = null;
  #isAdmitting = false;

  /**
   * `isWatched` turns on the warning about attempts that hold a permit long past their timeout. It
   * is false in plain XState, which has nowhere to report warnings.
   */
  constructor(rules: Rules, clock: PermitClock, isWatched: boolean) {
    super(isWatched ? clock : null);
    this.#rules = rules;
    this.#clock = clock;
    this.#windows = ratesOf(rules).map((rate) => new RateWindow(rate));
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

  pause(pauseMs: number): void {
    this.#pausedUntil = Math.max(this.#pausedUntil, this.#clock.now() + pauseMs);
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
        this.announceHead(this.#running.size, this.#clock.now());
      }
    } finally {
      this.#isAdmitting = false;
      this.#setTimers();
    }
  }

  /**
   * The waiting group to serve next. Groups that have reached their `perGroup` or `groupRate`
   * are skipped.
   */
  #next(): string | undefined {
    if (this.queue.size === 0) return undefined;
    for (const [group] of this.queue.lanes()) if (this.#hasRoomFor(group)) return group;
    return undefined;
  }

  #hasRoom(): boolean {
    const { concurrency = NO_LIMIT, perNode = NO_LIMIT } = this.#rules;
    return this.#running.size < Math.min(concurrency, perNode) && this.#rateWaitMs() === 0;
  }

  #hasRoomFor(group: string): boolean {
    const isFull = (this.#groups.get(group) ?? 0) >= (this.#rules.perGroup ?? NO_LIMIT);
    return !isFull && this.#groupWaitMs(group) === 0;
  }

  #groupWaitMs(group: string): number {
    return this.#groupWindows.get(group)?.waitMs(this.#clock.now()) ?? 0;
  }

  /** The time until the pause has ended, and each window of `rate` has room. */
  #rateWaitMs(): number {
    if (this.#windows.length === 0 && this.#pausedUntil === Number.NEGATIVE_INFINITY) return 0;
    const now = this.#clock.now();
    return Math.max(0, this.#pausedUntil - now, ...this.#windows.map((each) => each.waitMs(now)));
  }

  #grant(ticket: Ticket): void {
    const { groupRate } = this.#rules;
    this.#running.add(ticket);
    this.#count(ticket.group, 1);
    for (const each of this.#windows) each.add(this.#clock.now());
    if (groupRate) this.#logStart(ticket.group, groupRate);
  }

  #logStart(group: string, rate: Rate): void {
    const now = this.#clock.now();
    const window = this.#groupWindows.get(group) ?? new RateWindow(rate);
    window.add(now);
    this.#groupWindows.delete(group);
    this.#groupWindows.set(group, window);
    for (const [oldest, each] of this.#groupWindows) {
      if (!each.isEmpty(now)) break;
      this.#groupWindows.delete(oldest);
    }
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
    const waitMs = this.queue.size === 0 ? NO_LIMIT : this.#nextStartMs();
    if (waitMs === NO_LIMIT) return;
    this.#rateTimer = { timer: this.#clock.setTimeout(() => this.#admit(), waitMs) };
  }

  /** The time until a waiting attempt may start; infinite if a running one has to end first. */
  #nextStartMs(): number {
    const waitMs = this.#rateWaitMs();
    if (waitMs > 0) return waitMs;
    if (!this.#hasRoom()) return NO_LIMIT;
    if (this.#next() !== undefined) return 0;
    let soonest = NO_LIMIT;
    for (const group of this.#groupWindows.keys()) {
      soonest = Math.min(soonest, this.#groupWaitMs(group) || NO_LIMIT);
    }
    return soonest;
  }
}
