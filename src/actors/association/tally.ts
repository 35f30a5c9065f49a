import type { Outbox } from '../../node/session/outbox.ts';
import { SERVICE, writeTally } from '../../wire/data.ts';

/**
 * Counts the messages to actors, in both directions. A replaced link may have lost messages without
 * a sign: when the next link takes over, both nodes compare their counts. Answers and cancellations
 * are not counted, since they keep no order and could overtake the count.
 */
export class Tally {
  sent = 0;
  received = 0;
  /** The association has continued over another link. */
  #hasMoved = false;
  #hasSentCount = false;

  /** The count began with the present link, so no message is missing. */
  get isNew(): boolean {
    return !this.#hasMoved;
  }

  /** Another link takes over. */
  move(to: Outbox): void {
    this.#hasMoved = true;
    this.#sendCount(to);
  }

  /** Takes the count of the peer, and returns how many of its messages were lost. */
  compare(count: number): number {
    const missing = this.isNew ? 0 : Math.max(0, count - this.received);
    this.received = count;
    return missing;
  }

  /**
   * Answers the count of the peer. With a new count, this node had taken the peer for lost, and the
   * peer has continued its old count. The peer begins anew when it gets a count.
   */
  answer(outbox: Outbox): void {
    if (this.isNew && !this.#hasSentCount) this.#sendCount(outbox);
  }

  /** Reports to the peer how many messages this node has sent. */
  #sendCount(outbox: Outbox): void {
    this.#hasSentCount = true;
    const writer = outbox.open(true);
    if (writer === null) return;
    writeTally(writer, this.sent);
    outbox.close(SERVICE);
  }
}
