import type { Clock } from '../../ports.ts';
import type { Life, Renewal, StoreSession } from '../store/entity-store.ts';
import type { OwnershipTiming } from './timing.ts';
import { Alarm } from './waits.ts';

export interface RenewalEvents {
  /**
   * The store answered for the present life. `sentAtMs` is the time at which the statement left.
   */
  renewed(renewal: Renewal, sentAtMs: number): void;
  failed(error: unknown): void;
  /** The store has a lower beat of this life than it has confirmed before. */
  rewound(): void;
  /** True while a renewal can still save the work of this node. */
  isUrgent(): boolean;
}

/** Renews this node's life: one small statement a second, for any number of shards. */
export class RenewalLoop {
  readonly #store: StoreSession;
  readonly #clock: Clock;
  readonly #timing: OwnershipTiming;
  readonly #events: RenewalEvents;
  readonly #alarm: Alarm;
  #life: Life | null = null;
  /** The highest of this life in a reply. */
  #knownBeat = 0;
  #isBusy = false;
  #hurryUntilMs = Number.NEGATIVE_INFINITY;

  constructor(store: StoreSession, clock: Clock, timing: OwnershipTiming, events: RenewalEvents) {
    this.#store = store;
    this.#clock = clock;
    this.#timing = timing;
    this.#events = events;
    this.#alarm = new Alarm(clock, () => void this.#beat());
  }

  /** Renews at once, and then every `renewMs`. A failed renewal is retried after `retryMs`. */
  start(life: Life): void {
    this.#life = life;
    this.#knownBeat = 0;
    this.#alarm.set(0);
  }

  stop(): void {
    this.#life = null;
    this.#alarm.stop();
  }

  /** Renews often for a while, because other nodes may look for renewals in the store. */
  hurry(): void {
    if (this.#life === null) return;
    this.#hurryUntilMs = this.#clock.now() + this.#timing.hurryForMs;
    this.#alarm.setWithin(0);
  }

  /** Makes one additional renewal. False when the store did not confirm the life. */
  async renew(): Promise<boolean> {
    const life = this.#life;
    if (life === null) return false;
    const sentAtMs = this.#clock.now();
    // Replies may overtake each other, so only those from before this statement count.
    const knownBeat = this.#knownBeat;
    try {
      const renewal = await this.#store.renew(life);
      if (life === this.#life)
        this.#compare(renewal.lives.find((row) => row.life === life)?.beat, knownBeat);
      if (life === this.#life) this.#events.renewed(renewal, sentAtMs);
      return renewal.isMine && life === this.#life;
    } catch (error) {
      if (life === this.#life) this.#events.failed(error);
      return false;
    }
  }

  #compare(beat: number | undefined, knownBeat: number): void {
    if (beat === undefined) return;
    this.#knownBeat = beat < knownBeat ? beat : Math.max(beat, this.#knownBeat);
    if (beat < knownBeat) this.#events.rewound();
  }

  async #beat(): Promise<void> {
    if (this.#isBusy) return;
    this.#isBusy = true;
    const beganAtMs = this.#clock.now();
    const isRenewed = await this.renew();
    this.#isBusy = false;
    if (this.#life === null) return;
    const nowMs = this.#clock.now();
    const { hurryMs, retryMs, renewMs } = this.#timing;
    const usualMs = !isRenewed && this.#events.isUrgent() ? retryMs : renewMs;
    const period = nowMs < this.#hurryUntilMs ? hurryMs : usualMs;
    this.#alarm.setWithin(Math.max(0, beganAtMs + period - nowMs));
  }
}
