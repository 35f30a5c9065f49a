/**
 * Decides which of the asks that have waited for the thread are refused.
 *
 * An overload of one receiver delays the asks of all others. Refusing those of a quick receiver
 * would save little, so they still run, as long as they use only a small share of the thread.
 */
import { LINE } from '../limits/line.ts';
import type { TimedCall } from './overload.ts';
import { OverloadGauge } from './overload-gauge.ts';

/** Identifies what is asked: an actor by its object, and a room or an entity by its name. */
export type Receiver = object | string;

export class ThreadGauge {
  /** The time that the measured work has taken so far. The `readAt` of an ask is such a value. */
  busyMs = 0;
  /**
   * The timeout of the last ask that has timed out behind other work, or null after idle time. It
   * is a copy of the gauge's field, because it is read for every piece of work.
   */
  missedMs: number | null = null;
  readonly #gauge = new OverloadGauge();
  /** Whether each receiver's last ask was quick. It is empty while the gauge is calm. */
  readonly #isQuick = new Map<Receiver, boolean>();
  /** The time that quick receivers may still use for asks that have waited too long. */
  #creditMs = 0;
  /** The ask that has started in the present piece of work, while the gauge is alert. */
  #started: { readonly receiver: Receiver; readonly isOnCredit: boolean } | null = null;

  idled(forMs: number): void {
    this.#gauge.idled(forMs);
    this.missedMs = this.#gauge.missedMs;
    if (this.missedMs === null && this.#isQuick.size > 0) this.#isQuick.clear();
  }

  /** Notes an ask that has timed out after its wait. `now` is the monotonic time. */
  expired(ask: TimedCall, now: number): void {
    this.#gauge.expired(ask, this.busyMs, now);
    this.missedMs = this.#gauge.missedMs;
  }

  /** Whether the ask must not start. Otherwise the present piece of work counts as its handler. */
  refuses(ask: TimedCall, receiver: Receiver): boolean {
    if (this.missedMs === null) return false;
    const isOnCredit = this.#gauge.hasWaitedTooLong(ask, this.busyMs);
    // A receiver that is rarely asked gets a trial, but only from credit that no other one needs.
    const isQuick = this.#isQuick.get(receiver) ?? this.#creditMs >= LINE.maxQuickCreditMs / 2;
    if (isOnCredit && !(this.#creditMs > 0 && isQuick)) {
      this.#gauge.refused(this.busyMs);
      return true;
    }
    this.#started = { receiver, isOnCredit };
    return false;
  }

  /** Notes the end of a piece of work. */
  worked(tookMs: number): void {
    this.busyMs += tookMs;
    if (this.missedMs === null) return;
    const started = this.#started;
    this.#started = null;
    const gainMs = started?.isOnCredit ? -tookMs : LINE.quickShare * tookMs;
    this.#creditMs = Math.min(LINE.maxQuickCreditMs, this.#creditMs + gainMs);
    if (started === null) return;
    if (this.#isQuick.size >= LINE.maxQuickReceivers) this.#isQuick.clear();
    this.#isQuick.set(started.receiver, true);
    this.workedFor(started.receiver, tookMs);
  }

  /** Notes work that the asks of a receiver have caused, such as the actions of an entity. */
  workedFor(receiver: Receiver, tookMs: number): void {
    if (tookMs >= LINE.quickAskMs && this.#isQuick.has(receiver))
      this.#isQuick.set(receiver, false);
  }
}
