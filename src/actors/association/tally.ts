import type { Outbox } from '../../node/session/outbox.ts';
import { SYSTEM_ACTOR, writeTally } from '../../wire/data.ts';

/**
 * Counts the messages to actors in both directions, to detect those that a replaced link has lost
 * silently: the nodes compare their counts when the next link takes over. Replies and cancellations
 * are not counted, since they are unordered and could overtake the count.
 */
export class Tally {
  sent = 0;
  received = 0;
  /** Whether the association's link has ever been replaced. */
  #hasMoved = false;
  #hasSentCount = false;

  /** Whether counting began with the current link, in which case no message can be missing. */
  get isNew(): boolean {
    return !this.#hasMoved;
  }

  /** Sends the count over the link that replaces the current one. */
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
   * Replies to the peer's count with this node's own count, if this tally is new. That happens when
   * this node considered the peer lost and began a new association, while the peer kept counting.
   * The reply makes the peer reset its count of received messages.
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
    outbox.close(SYSTEM_ACTOR);
  }
}
