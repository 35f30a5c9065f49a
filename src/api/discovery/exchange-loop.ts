/**
 * Drives the links that go through the store instead of TCP. In each exchange, it writes the
 * outgoing packets of a `StoreNetwork` to the store, and reads the incoming packets from this run's
 * mailbox there.
 */
import { textOf } from '../../errors/short-text.ts';
import { LISTING, STORE_LINKS } from '../../limits.ts';
import type { Mailbox, Parcel, Ports, Timer } from '../../ports.ts';
import { StoreNetwork } from '../../transport/store-network.ts';

export interface ExchangeOptions {
  readonly uid: string;
  readonly mailbox: Mailbox;
  /** Nobody dials a guest, so it reads its mailbox only while it has links. */
  readonly isGuest: boolean;
  /** Called once in each outage that lasts longer than `LISTING.outageMs`. */
  readonly failing: (error: Error) => void;
}

/** Runs one exchange at a time, which keeps packets in order and batches them under load. */
export class ExchangeLoop {
  readonly network: StoreNetwork;
  readonly #clock: Ports['clock'];
  readonly #options: ExchangeOptions;
  /** Outgoing packets, kept for a retry until an exchange succeeds. Receivers drop duplicates. */
  #parcels: readonly Parcel[] = [];
  #exchanging: Promise<void> | null = null;
  #timer: Timer = null;
  #activeAtMs = Number.NEGATIVE_INFINITY;
  #outage: { readonly sinceMs: number; isReported: boolean } | null = null;
  #isReadDue = false;
  #isScheduled = false;
  #isClosed = false;

  constructor(ports: Pick<Ports, 'clock' | 'random'>, options: ExchangeOptions) {
    this.#clock = ports.clock;
    this.#options = options;
    this.network = new StoreNetwork(options.uid, ports, () => this.#schedule());
    if (!options.isGuest) this.#read();
  }

  /** Sends the last packets. Never rejects. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#exchanging;
    this.#clock.clearTimeout(this.#timer);
    const parcels = this.#outage ? [] : this.network.collect();
    // A failure is ignored: without these packets, peers still notice the stop from the missing
    // heartbeats.
    if (parcels.length > 0) await this.#send(parcels).catch(() => {});
  }

  readonly #read = (): void => {
    this.#isReadDue = true;
    this.#schedule();
  };

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.afterPoll(() => {
      this.#isScheduled = false;
      if (this.#exchanging || this.#isClosed) return;
      if (this.#outage && !this.#isReadDue) return;
      if (this.#parcels.length === 0) this.#parcels = this.network.collect();
      if (this.#isReadDue || this.#parcels.length > 0) this.#exchanging = this.#exchange();
    });
  }

  #send(parcels: readonly Parcel[]): Promise<readonly Uint8Array[]> {
    const { mailbox, uid } = this.#options;
    return mailbox.exchange({ uid, parcels, notified: this.#read });
  }

  async #exchange(): Promise<void> {
    this.#clock.clearTimeout(this.#timer);
    this.#isReadDue = false;
    await this.#send(this.#parcels).then(
      (bodies) => this.#succeeded(bodies),
      (error: unknown) => this.#failed(error),
    );
    this.#exchanging = null;
    if (this.#options.isGuest && !this.network.hasLinks) {
      this.#parcels = [];
      this.#outage = null;
    } else this.#timer = this.#clock.setTimeout(this.#read, this.#pollDelayMs());
    this.#schedule();
  }

  #succeeded(bodies: readonly Uint8Array[]): void {
    if (bodies.length + this.#parcels.length > 0) this.#activeAtMs = this.#clock.now();
    this.#parcels = [];
    this.#outage = null;
    this.network.receive(bodies);
  }

  #failed(cause: unknown): void {
    const nowMs = this.#clock.now();
    const error = new Error(`links through the store fail: ${textOf(cause)}`, { cause });
    this.#outage ??= { sinceMs: nowMs, isReported: false };
    this.network.failed(error);
    if (this.#outage.isReported || nowMs - this.#outage.sinceMs < LISTING.outageMs) return;
    this.#outage.isReported = true;
    this.#options.failing(error);
  }

  #pollDelayMs(): number {
    if (this.#outage) return STORE_LINKS.retryMs;
    if (this.#options.mailbox.isNotified) return STORE_LINKS.notifiedPollMs;
    if (!this.network.hasLinks) return STORE_LINKS.unlinkedPollMs;
    // A reply usually follows soon, so poll fast at first and back off while the link is idle.
    return Math.min(STORE_LINKS.idlePollMs, 1 + (this.#clock.now() - this.#activeAtMs) / 2);
  }
}
