/**
 * Lets the streams to one node take turns, one item each. They send in short rounds, and
 * a round begins only when the one before has left the send queue and the node has polled for I/O.
 * So streams delay other calls by little, and get their share even if the queue is never empty.
 */
import { SERVICES } from '../../limits/services.ts';
import { atEndOfPoll } from '../../support/planned.ts';
import type { Association } from '../association/association.ts';
import type { PartHost } from '../association/system.ts';

/** How often a full send queue is checked for room. */
const RETRY_MS = 10;

export interface TurnTaker {
  /** Called when `take` may succeed. */
  wake(): void;
}

export class Turns {
  readonly #to: Association;
  readonly #clock: PartHost['ports']['clock'];
  readonly #roundBytes: number;
  readonly #waiting = new Set<TurnTaker>();
  #leftBytes: number;
  /** When the first item since the last poll for I/O was sent. */
  #busySince: number | undefined;

  constructor(to: Association, { limits, ports }: Pick<PartHost, 'limits' | 'ports'>) {
    this.#to = to;
    this.#clock = ports.clock;
    const shareBytes = SERVICES.roundShare * limits.maxDataQueueBytes;
    this.#roundBytes = Math.min(SERVICES.roundBytes, shareBytes);
    this.#leftBytes = this.#roundBytes;
  }

  /** Whether the stream may send an item now, after which it calls `pass`. Otherwise it waits. */
  take(stream: TurnTaker): boolean {
    if (this.#leftBytes > 0 && this.#to.outbox?.isFull) {
      this.#leftBytes = 0;
      this.#clock.setTimeout(this.#beginRound, RETRY_MS);
    }
    if (this.#leftBytes > 0 && (this.#first ?? stream) === stream) return true;
    this.#waiting.add(stream);
    return false;
  }

  /** Ends the turn of a stream, or its wait for one. */
  pass(stream: TurnTaker, sentBytes = 0): void {
    if (this.#waiting.size > 0) this.#waiting.delete(stream);
    this.#leftBytes = sentBytes > 0 && this.#isSliceSpent() ? 0 : this.#leftBytes - sentBytes;
    if (this.#leftBytes > 0) return this.#first?.wake();
    const { outbox } = this.#to;
    if (sentBytes > 0)
      outbox?.whenEmpty(() => this.#clock.afterPoll(this.#beginRound), outbox.queuedBytes);
  }

  /** A generator that only computes would otherwise block the node for a whole window of items. */
  #isSliceSpent(): boolean {
    const now = this.#clock.now();
    if (this.#busySince !== undefined) return now - this.#busySince >= SERVICES.sliceMs;
    this.#busySince = now;
    atEndOfPoll(this.#clock, this.#notePoll);
    return false;
  }

  readonly #notePoll = (): void => {
    this.#busySince = undefined;
  };

  get #first(): TurnTaker | undefined {
    return this.#waiting.size === 0 ? undefined : this.#waiting.values().next().value;
  }

  readonly #beginRound = (): void => {
    this.#leftBytes = this.#roundBytes;
    this.#first?.wake();
  };
}
