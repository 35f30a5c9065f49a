import type { Path } from './memory-path.ts';

/** The least time that Linux adds to the round-trip time before it retransmits. */
const MIN_WAIT_MS = 200;
const MAX_WAIT_MS = 120_000;

/** The value of `tcp_retries2` in Linux, equal to about 15 minutes. */
const MAX_ATTEMPTS = 15;

/**
 * After this many duplicate acknowledgements, the sender retransmits without waiting for its timer.
 */
const DUPLICATE_ACKS = 3;

interface Sending {
  /** Repeats lost packets, and missing acknowledgements. */
  repeat(): void;
  giveUp(): void;
}

/**
 * Decides when a kernel repeats packets. Only lost packets are repeated. A real kernel also repeats
 * some received packets, whose duplicates the receiver drops. Acknowledgements are lost only on a
 * closed path, since each acknowledgement covers all earlier data.
 */
export class Retransmission {
  readonly #path: Path;
  readonly #back: Path;
  readonly #sending: Sending;
  #attempts = 0;
  #duplicateAcks = 0;
  #isArmed = false;

  constructor(path: Path, back: Path, sending: Sending) {
    this.#path = path;
    this.#back = back;
    this.#sending = sending;
  }

  /** Plans a repetition after a loss. The delay is 200 ms and a round trip, and then doubles. */
  arm(): void {
    if (this.#isArmed) return;
    this.#isArmed = true;
    const firstMs = MIN_WAIT_MS + this.#path.latency.max + this.#back.latency.max;
    const waitMs = Math.min(MAX_WAIT_MS, firstMs * 2 ** this.#attempts);
    this.#path.later(() => this.#expired(), waitMs);
  }

  /** Data has arrived, and the sender receives an acknowledgement. */
  acknowledged(isInOrder: boolean): void {
    if (!this.#back.isOpen) return;
    if (isInOrder) {
      this.#attempts = 0;
      this.#duplicateAcks = 0;
      return;
    }
    this.#duplicateAcks += 1;
    if (this.#duplicateAcks !== DUPLICATE_ACKS) return;
    this.#path.later(() => this.#sending.repeat(), this.#back.latencyMs());
  }

  #expired(): void {
    this.#isArmed = false;
    this.#attempts += 1;
    if (this.#attempts > MAX_ATTEMPTS) this.#sending.giveUp();
    else this.#sending.repeat();
  }
}
