/** A semaphore for the attempts of steps: an attempt needs a permit to run, or queues for one. */
import { PERMITS, STEPS } from '../../limits/steps.ts';
import type { Timers } from './attempts.ts';
import { type Position, type Queued, TicketQueue } from './ticket-queue.ts';

export interface TicketHolder {
  /** The shard of the attempt's entity, if a node runs it. */
  readonly home?: { readonly kind: string; readonly shard: number } | undefined;
  /**
   * Called when a queued attempt gets its permit. It is not called if `enter` granted it at once.
   */
  granted(): void;
  /** Called once for a ticket at the head of the queue, with an estimate of its remaining wait. */
  upcoming?(waitMs: number): void;
  /**
   * Called periodically on an attempt that has a permit while others wait for one. The attempt can
   * then emit a warning if it has run far past its timeout.
   */
  checkOverdue?(): void;
}

/**
 * How far a ticket is from the head of its queue, which decides whether its entity stays in memory.
 * The entity of a `far` ticket is unloaded immediately. That of a `near` ticket is not unloaded to
 * make room for others. With null, it is treated like any idle entity.
 */
export type Distance = 'far' | 'near' | null;

/**
 * An attempt's place in the queue for a permit and, once that is granted, the permit itself.
 * `holder` is the object to notify of the grant. A ticket stays queued while its entity is unloaded
 * from memory, so `holder` is replaced at the unload, and again when the entity is restored.
 */
export class Ticket implements Queued {
  readonly permits: Permits;
  readonly group: string;
  readonly priority: number;
  readonly queuedAt: number;
  holder: TicketHolder;
  arrival = 0;
  index = -1;
  distance: Distance;

  constructor(permits: Permits, { group, priority, queuedAt }: Position, holder: TicketHolder) {
    this.permits = permits;
    this.group = group;
    this.priority = priority;
    this.queuedAt = queuedAt;
    this.holder = holder;
    this.distance = permits.isFar(this) ? 'far' : null;
  }

  get isWaiting(): boolean {
    return this.index >= 0;
  }

  /**
   * Releases the permit, or cancels the wait for it. A second call has no effect. `pauseMs` first
   * pauses the limit, so that the freed permit starts no other attempt.
   */
  release(pauseMs = 0): void {
    if (pauseMs > 0) this.permits.pause(pauseMs);
    this.permits.leave(this);
  }
}

export abstract class Permits {
  protected readonly queue = new TicketQueue<Ticket>();
  /** Whether other nodes compete for these permits. */
  isContested = false;
  readonly #timers: Timers<unknown> | null;
  #watch: { readonly timer: unknown } | null = null;
  /**
   * The number of grants since `announceHead` last notified tickets. `#grantsSince` is the time of
   * the first of those grants.
   */
  #grants = 0;
  #grantsSince = 0;

  /**
   * `timers` drive the check for attempts that hold a permit too long. Null turns that check off.
   */
  constructor(timers: Timers<unknown> | null) {
    this.#timers = timers;
  }

  /** The name of the `limit()` that all nodes share. Null for permits of this process alone. */
  get limit(): string | null {
    return null;
  }

  /** The number of attempts that wait for a permit. */
  get queued(): number {
    return this.queue.size;
  }

  /** Whether a new ticket would queue behind very many others. */
  isFar(position: Position): boolean {
    const { queue } = this;
    return queue.size >= PERMITS.farBehind && queue.countAhead(position) >= PERMITS.farBehind;
  }

  /** Requests a permit. Returns true if it is granted at once; otherwise the ticket is queued. */
  abstract enter(ticket: Ticket): boolean;

  /**
   * Called right before the attempt starts. If it returns false the permit has expired, and the
   * attempt has to queue again.
   */
  abstract start(ticket: Ticket): boolean;

  abstract leave(ticket: Ticket): void;

  /** Starts no attempt for at least this long. */
  abstract pause(pauseMs: number): void;

  /** The tickets of the attempts that hold a permit. */
  protected abstract get running(): Iterable<Ticket>;

  /**
   * Notifies the tickets near the head of the queue that they will soon get a permit. Subclasses
   * call this after each grant to a queued ticket. It notifies in batches, whenever half of the
   * head has been served. The unloaded entities of a batch are then loaded with one read from the
   * store, before their permits are granted.
   */
  protected announceHead(held: number, now: number): void {
    if (this.#grants === 0) this.#grantsSince = now;
    this.#grants += 1;
    const count = Math.min(PERMITS.maxUnstarted, PERMITS.loadedAhead + 2 * held);
    if (2 * this.#grants < count) return;
    this.#grants = 0;
    for (const ticket of this.queue.head(count)) {
      if (ticket.distance === 'near') continue;
      ticket.distance = 'near';
      ticket.holder.upcoming?.(2 * (now - this.#grantsSince));
    }
  }

  /**
   * Starts or stops the timer that calls `checkOverdue` on the attempts that hold permits. That
   * check warns of an attempt that ignores its timeout and keeps its permit, which could block the
   * queue forever. The timer runs only while attempts are queued, so subclasses must call this
   * method whenever the queue has changed.
   */
  protected watchHolders(): void {
    const timers = this.#timers;
    if (timers === null || this.queue.size > 0 === (this.#watch !== null)) return;
    if (this.#watch) {
      timers.clearTimeout(this.#watch.timer);
      this.#watch = null;
      return;
    }
    const check = () => {
      this.#watch = null;
      for (const { holder } of this.running) holder.checkOverdue?.();
      this.watchHolders();
    };
    this.#watch = { timer: timers.setTimeout(check, STEPS.unsettledMs) };
  }
}
