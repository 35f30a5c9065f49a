/**
 * Applies the rule of `overload.ts` to the asks that wait for one resource: the thread of a
 * process, or a server that handles one message at a time.
 *
 * The gauge is calm until an ask times out behind other work. It is then alert, and refuses asks
 * once such misses show an overload. Idle time makes it calm again.
 *
 * `busyMs` and the `readAt` of an ask are readings of a clock that runs while the resource works.
 * So the time that an ask waits for something else, such as a store, never causes a refusal.
 */
import { SERVICES } from '../limits/services.ts';
import {
  afterMiss,
  afterRefusal,
  isLate,
  isOverloaded,
  NO_LOAD,
  patienceMs,
  type TimedCall,
} from './overload.ts';

export class OverloadGauge {
  /** The timeout of the last miss, or null while the gauge is calm. */
  missedMs: number | null = null;
  #load = NO_LOAD;
  /** The idle time since the last miss or refusal. */
  #idleMs = 0;
  /** When the gauge became alert, by the monotonic clock. */
  #alertAt = 0;

  /** Notes a time without work, which shows that the resource has spare capacity. */
  idled(forMs: number): void {
    if (this.missedMs === null) return;
    this.#idleMs += forMs;
    if (this.#idleMs < SERVICES.burstShare * this.missedMs) return;
    this.missedMs = null;
    this.#load = NO_LOAD;
  }

  /** Notes an ask that has timed out after its wait. `now` is the monotonic time. */
  expired(ask: TimedCall, busyMs: number, now: number): void {
    if (!isLate(ask, busyMs)) return;
    if (this.missedMs === null) this.#alertAt = now;
    // The asks that a single stall has cost are all found at once, and do not show an overload.
    const isOneStall = now - this.#alertAt < SERVICES.burstShare * ask.timeoutMs;
    this.#load = afterMiss(isOneStall ? NO_LOAD : this.#load, ask, busyMs);
    this.missedMs = ask.timeoutMs;
    this.#idleMs = 0;
  }

  /** Whether the resource is overloaded, and the ask has waited longer than that allows. */
  hasWaitedTooLong(ask: TimedCall, busyMs: number): boolean {
    // All asks share one queue, so with a patience of its own, a hurried one would never start.
    const sharedMs = patienceMs({ ...ask, timeoutMs: this.#load.missedMs });
    const hasWaited = busyMs - ask.readAt >= sharedMs || isLate(ask, busyMs);
    return hasWaited && isOverloaded(this.#load, ask, busyMs);
  }

  /** Notes a refusal, which shows that the overload continues. */
  refused(busyMs: number): void {
    this.#load = afterRefusal(this.#load, busyMs);
    this.#idleMs = 0;
  }
}
