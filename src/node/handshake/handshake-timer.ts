/**
 * The timeout of a handshake. After a pause of this process, timers run before sockets are read, so
 * the timeout fires only once all data that has arrived was read.
 *
 * A late timer indicates a machine that is short of CPU, and extends the timeout. If all nodes on
 * that machine timed out and retried, no handshake would ever finish.
 */
import { FIXED, type Limits, STORE_LINKS } from '../../limits.ts';
import { isStoreAddress } from '../../membership/address.ts';
import type { Clock, Link, Timer } from '../../ports.ts';

/** The timeouts of a handshake on this link. */
export function timeoutsOn({ remote }: Link, limits: Limits) {
  const factor = isStoreAddress(remote.host) ? STORE_LINKS.handshakeFactor : 1;
  return {
    helloTimeoutMs: limits.helloTimeoutMs * factor,
    handshakeTimeoutMs: limits.handshakeTimeoutMs * factor,
  };
}

export class HandshakeTimer {
  readonly #clock: Clock;
  readonly #link: Link | null;
  #timer: Timer = null;
  #round = 0;

  /** With a link, the handshake continues while unread data waits there. */
  constructor(clock: Clock, link: Link | null = null) {
    this.#clock = clock;
    this.#link = link;
  }

  /** Calls `over` once, unless `renew` or `end` is called before. */
  renew(ms: number, over: () => void): void {
    this.end();
    const round = this.#round;
    const judge = () => {
      if (round !== this.#round) return;
      if (this.#link?.hasUnread) this.#clock.afterPoll(judge);
      else over();
    };
    this.#wait(ms, () => this.#clock.afterPoll(judge));
  }

  #wait(ms: number, over: () => void, waits = 1): void {
    const dueAt = this.#clock.now() + ms;
    this.#timer = this.#clock.setTimeout(() => {
      const isLate = this.#clock.now() - dueAt > FIXED.lateTimerMs;
      if (isLate && waits < FIXED.maxLateWaits) this.#wait(ms, over, waits + 1);
      else over();
    }, ms);
  }

  end(): void {
    this.#round += 1;
    this.#clock.clearTimeout(this.#timer);
    this.#timer = null;
  }
}
