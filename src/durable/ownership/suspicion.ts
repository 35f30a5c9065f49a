import type { Clock } from '../../ports.ts';
import { Alarm } from '../../support/alarm.ts';
import { pause } from '../../support/timers.ts';
import type { LeaseId, StoreSession } from '../store/entity-store.ts';
import type { LeaseTable } from './lease-table.ts';
import type { Peers } from './peers.ts';
import type { RenewalLoop } from './renewal-loop.ts';
import type { OwnershipTiming } from './timing.ts';

/**
 * Maximum number of attempts to end a suspected lease. The first can fail although the holder is
 * dead: its last renewal may reach the store late, and so make it look alive.
 */
const ATTEMPTS = 2;

/**
 * Before this node ends the lease of a holder that seems dead, it waits for at least this many of
 * its own round trips to the store. If the store is slow, a live holder may need that long to get a
 * renewal through.
 */
const ROUND_TRIPS = 3;

export interface SuspicionNeeds {
  readonly store: StoreSession;
  readonly clock: Clock;
  readonly timing: OwnershipTiming;
  readonly leases: LeaseTable;
  readonly peers: Peers;
  readonly renewals: RenewalLoop;
  /** Called after this node has ended another lease. */
  readonly ended: (leaseId: LeaseId) => void;
}

/**
 * Ends the leases of dead nodes. The store makes the final decision: it ends a lease only if the
 * renewal count has not changed since this node last read it.
 */
export class Suspicion {
  readonly #needs: SuspicionNeeds;
  readonly #suspected = new Set<LeaseId>();
  readonly #expiryAlarm: Alarm;

  constructor(needs: SuspicionNeeds) {
    this.#needs = needs;
    this.#expiryAlarm = new Alarm(needs.clock, () => this.#endExpired());
  }

  /** Sets the timer for the next lease expiry. The caller calls this after each renewal. */
  watch(): void {
    const { clock, leases } = this.#needs;
    this.#expiryAlarm.set(Math.max(0, leases.nextExpiryAtMs - clock.now()));
  }

  stop(): void {
    this.#expiryAlarm.stop();
  }

  /**
   * Ends the lease of a process that seems dead: the connection to it was lost at `sinceMs`, and
   * its address refuses new ones. A live node renews its lease rapidly for a second after it loses
   * a connection. So if its renewal count stays the same for even a short part of that second
   * (`suspicionMs`), the process is dead.
   */
  async refused(leaseId: LeaseId, sinceMs: number): Promise<void> {
    const { clock, leases, peers } = this.#needs;
    // Do nothing if this node's last renewal is too long ago, as after a blocked event loop. A
    // holder that has lost a connection renews rapidly to show that it is alive, but only for a
    // second. If this node was blocked during that second, it would mistake a live holder for dead.
    if (this.#suspected.has(leaseId) || !leases.isFresh(clock.now())) return;
    this.#suspected.add(leaseId);
    peers.send({ type: 'suspected', life: leaseId });
    for (let attempt = 0; attempt < ATTEMPTS; attempt += 1) {
      if (await this.#endUnlessRenewed(leaseId, sinceMs)) break;
    }
    this.#suspected.delete(leaseId);
  }

  /**
   * Ends the suspected lease, unless its holder renews it during a short pause. `sinceMs` is when
   * the connection to the holder was lost. Returns true if no further attempt is needed.
   */
  async #endUnlessRenewed(leaseId: LeaseId, sinceMs: number): Promise<boolean> {
    const { clock, timing, leases, renewals } = this.#needs;
    const sentAtMs = clock.now();
    if (!(await renewals.renew())) return false;
    const row = leases.get(leaseId);
    if (row === undefined) return true;
    // A live holder renews rapidly only for `rapidRenewForMs` after it has lost a connection. If
    // that period would end during the pause below, a missing renewal would not prove that the
    // holder is dead. So stop trying, and leave the lease to expire normally.
    if (clock.now() - sinceMs > timing.rapidRenewForMs - timing.suspicionMs) return true;
    const tookMs = clock.now() - sentAtMs;
    await pause(clock, Math.max(timing.suspicionMs, ROUND_TRIPS * tookMs));
    return this.#end(leaseId, row.beat);
  }

  #endExpired(): void {
    const { clock, leases } = this.#needs;
    for (const { life, beat } of leases.expired(clock.now())) void this.#end(life, beat);
  }

  async #end(leaseId: LeaseId, renewalCount: number): Promise<boolean> {
    const { store, leases, ended } = this.#needs;
    if (leases.own === null) return true;
    try {
      const isOver = await store.end(leaseId, renewalCount);
      if (isOver) ended(leaseId);
      return isOver;
    } catch {
      return false;
    }
  }
}
