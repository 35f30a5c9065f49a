/** The store's time, as this node estimates it between two readings. */
import type { Warning } from '../../node/charts/node-config.ts';
import type { Clock } from '../../ports.ts';

/**
 * This node's clock counts as being ahead of the store's only if the difference exceeds this value.
 * A smaller difference cannot be distinguished from the latency of the query.
 */
const TOLERATED_LEAD_MS = 1_000;
/**
 * The node warns if its clock is ahead of the store's by more than this, which no synchronized
 * clock is.
 */
const ALARMING_LEAD_MS = 60_000;

export class StoreClock {
  readonly #clock: Clock;
  readonly #warn: (warning: Warning) => void;
  /** The store's time minus the monotonic time. Null before the first reading. */
  #offsetMs: number | null = null;
  /** The node's wall-clock time minus the monotonic time, at the last reading. */
  #ownOffsetMs: number | null = null;
  #isAhead = false;

  constructor(clock: Clock, warn: (warning: Warning) => void) {
    this.#clock = clock;
    this.#warn = warn;
  }

  /**
   * Call it when a reply with the store's time arrives. `sentAt` is this node's wall-clock time
   * when it sent the request.
   */
  read(storeNow: number, sentAt: number): void {
    this.#offsetMs = storeNow - this.#clock.now();
    this.#ownOffsetMs = this.#clock.wallNow() - this.#clock.now();
    const isAhead = sentAt - storeNow > ALARMING_LEAD_MS;
    if (isAhead && !this.#isAhead) this.#warn(clockWarning(sentAt, storeNow));
    this.#isAhead = isAhead;
  }

  /** Whether the node's clock has jumped since the last reading. The store's may have, too. */
  get hasJumped(): boolean {
    const offsetMs = this.#clock.wallNow() - this.#clock.now();
    return Math.abs(offsetMs - (this.#ownOffsetMs ?? offsetMs)) > TOLERATED_LEAD_MS;
  }

  /** How far the node's wall clock is ahead of the store's; 0 if it is not. */
  get leadMs(): number {
    if (this.#offsetMs === null) return 0;
    const leadMs = this.#clock.wallNow() - this.#clock.now() - this.#offsetMs;
    return leadMs > TOLERATED_LEAD_MS ? Math.ceil(leadMs) : 0;
  }

  /**
   * The current time for deciding what has expired: the store's time, or this node's if that is
   * earlier. A node whose clock is behind gives its writes timestamps that are too early, and must
   * not then treat them as expired immediately.
   */
  now(): number {
    return this.#clock.wallNow() - this.leadMs;
  }
}

function clockWarning(own: number, store: number): Warning {
  const [ownTime, storeTime] = [own, store].map((at) => new Date(at).toISOString());
  const message =
    `the clock of this node (${ownTime}) is ahead of the store's (${storeTime}). Nothing is ` +
    'deleted early, but delays fire early here, and what this node writes is dated and deleted ' +
    'late. Synchronize both clocks';
  return { code: 'CHARTMESH_CLOCK', message };
}
