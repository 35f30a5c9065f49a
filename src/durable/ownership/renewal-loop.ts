import type { Clock } from '../../ports.ts';
import { Alarm } from '../../support/alarm.ts';
import type { LeaseId, Renewal, StoreSession } from '../store/entity-store.ts';
import type { OwnershipTiming } from './timing.ts';

export interface RenewalEvents {
  /** The store replied to a renewal of the current lease, which was sent at `sentAtMs`. */
  renewed(renewal: Renewal, sentAtMs: number): void;
  failed(error: unknown): void;
  /**
   * The store returned a lower renewal count than it had confirmed before, so it has lost commits.
   */
  rewound(): void;
  /**
   * Whether to retry a failed renewal early. That is the case while the store is unreachable but
   * the lease is still valid, since a quick retry can then prevent a takeover.
   */
  isUrgent(): boolean;
}

/** Renews this node's lease with one small statement per second, for any number of shards. */
export class RenewalLoop {
  readonly #store: StoreSession;
  readonly #clock: Clock;
  readonly #timing: OwnershipTiming;
  readonly #events: RenewalEvents;
  readonly #alarm: Alarm;
  #leaseId: LeaseId | null = null;
  /**
   * The highest renewal count that the store has returned for this lease. If a later renewal
   * returns a lower count, the store has lost commits.
   */
  #highestCount = 0;
  #isBusy = false;
  #rapidUntilMs = Number.NEGATIVE_INFINITY;

  constructor(store: StoreSession, clock: Clock, timing: OwnershipTiming, events: RenewalEvents) {
    this.#store = store;
    this.#clock = clock;
    this.#timing = timing;
    this.#events = events;
    this.#alarm = new Alarm(clock, () => void this.#renewOnSchedule());
  }

  /**
   * Renews at once, and then every `renewMs`. A failed renewal is retried sooner, after `retryMs`,
   * as long as that can still prevent a takeover (`isUrgent`).
   */
  start(leaseId: LeaseId): void {
    this.#leaseId = leaseId;
    this.#highestCount = 0;
    this.#alarm.set(0);
  }

  stop(): void {
    this.#leaseId = null;
    this.#alarm.stop();
  }

  /**
   * Renews rapidly for a while. Call it when another node may suspect that this one has died, as
   * after the loss of a link. The rising renewal counter shows that node that this one is alive.
   */
  renewRapidly(): void {
    if (this.#leaseId === null) return;
    this.#rapidUntilMs = this.#clock.now() + this.#timing.rapidRenewForMs;
    this.#alarm.setWithin(0);
  }

  /** Renews once, outside the schedule. Returns false if the store did not confirm the lease. */
  async renew(): Promise<boolean> {
    const leaseId = this.#leaseId;
    if (leaseId === null) return false;
    const sentAtMs = this.#clock.now();
    // A reply with a lower renewal count than an earlier one means that the store has lost commits.
    // Compare with the highest count known before sending, because the reply to a later renewal may
    // overtake this one and cause a false alarm.
    const knownCount = this.#highestCount;
    try {
      const renewal = await this.#store.renew(leaseId);
      if (leaseId === this.#leaseId)
        this.#detectLostCommits(
          renewal.lives.find((row) => row.life === leaseId)?.beat,
          knownCount,
        );
      if (leaseId === this.#leaseId) this.#events.renewed(renewal, sentAtMs);
      return renewal.isMine && leaseId === this.#leaseId;
    } catch (error) {
      if (leaseId === this.#leaseId) this.#events.failed(error);
      return false;
    }
  }

  #detectLostCommits(count: number | undefined, knownCount: number): void {
    if (count === undefined) return;
    this.#highestCount = count < knownCount ? count : Math.max(count, this.#highestCount);
    if (count < knownCount) this.#events.rewound();
  }

  async #renewOnSchedule(): Promise<void> {
    if (this.#isBusy) return;
    this.#isBusy = true;
    const startedAtMs = this.#clock.now();
    const isRenewed = await this.renew();
    this.#isBusy = false;
    if (this.#leaseId === null) return;
    const nowMs = this.#clock.now();
    const { rapidRenewMs, retryMs, renewMs } = this.#timing;
    const usualMs = !isRenewed && this.#events.isUrgent() ? retryMs : renewMs;
    const period = nowMs < this.#rapidUntilMs ? rapidRenewMs : usualMs;
    this.#alarm.setWithin(Math.max(0, startedAtMs + period - nowMs));
  }
}
