/**
 * Refuses the asks that have waited long in the mailbox of an overloaded server. A message waits
 * there only while the server works, so the gauge can use the monotonic clock as its `busyMs`.
 */
import { isExpiring } from '../../load/overload.ts';
import { OverloadGauge } from '../../load/overload-gauge.ts';
import { SERVER_OVERLOADED } from '../../load/refusals.ts';
import type { Clock } from '../../ports.ts';
import type { ReplyTo } from '../association/reply-to.ts';

export class MailboxGauge {
  readonly #clock: Clock;
  readonly #gauge = new OverloadGauge();
  /** When the server last ran out of messages. It is null during work, and while all is calm. */
  #idleAt: number | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Called when the server has no message left. */
  emptied(): void {
    if (this.#gauge.missedMs !== null) this.#idleAt ??= this.#clock.now();
  }

  /** Called when a message starts without a wait. */
  resumed(): void {
    if (this.#idleAt !== null) this.#gauge.idled(this.#clock.now() - this.#idleAt);
    this.#idleAt = null;
  }

  /** Called when the turn of an ask has come, which has waited since `readAt`. It may fail it. */
  judge(replyTo: ReplyTo, readAt: number): void {
    if (!replyTo.isDone && this.#gauge.missedMs === null) return;
    const [ask, now] = [{ readAt, timeoutMs: replyTo.timeoutMs }, this.#clock.now()];
    if (replyTo.isDone) {
      // A caller that has left earlier has cancelled its ask, which does not show an overload.
      if (isExpiring(ask, now)) this.#gauge.expired(ask, now, now);
    } else if (this.#gauge.hasWaitedTooLong(ask, now)) {
      this.#gauge.refused(now);
      replyTo.fail('busy', 'no', SERVER_OVERLOADED);
    }
  }
}
