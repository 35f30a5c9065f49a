/** Reads the messages of one life of a peer in order, even while its session is replaced. */
import type { Limits } from '../../limits.ts';
import type { DataReceiver, Session } from '../../node/session/session.ts';
import type { Bytes } from '../../ports.ts';
import { runWithoutContext } from '../../system/no-context.ts';
import { joined } from '../../wire/payload/bytes.ts';
import type { Association } from './association.ts';

/** Added to the bytes of each waiting record, or tiny records would far exceed the limit. */
const HELD_RECORD_BYTES = 256;

/** The members of a session that `Inbound` uses. */
type InboundSession = Pick<Session, 'isOver' | 'outbox' | 'receiver' | 'cut' | 'reject'>;

type HeldLimits = Pick<Limits, 'maxDataQueueBytes' | 'maxMessageBytes'>;

export class Inbound implements DataReceiver {
  readonly association: Association;
  /** The peer has gone. Its life ends when the previous link has been read to its end. */
  isGone = false;
  #session: InboundSession;
  /** The previous session, until its link has ended. Its messages come first. */
  #formerSession: InboundSession | null = null;
  #held: Uint8Array[] = [];
  #heldBytes = 0;
  /**
   * Beyond this limit the previous link is cut. A peer may queue `maxDataQueueBytes` and one
   * message more, so a peer within its own limit never loses the previous link.
   */
  readonly #maxHeldBytes: number;
  readonly #ended: () => void;

  /** `ended` is called once the peer has gone and all its messages were read. */
  constructor(
    association: Association,
    session: InboundSession,
    limits: HeldLimits,
    ended: () => void,
  ) {
    this.association = association;
    this.#session = session;
    this.#maxHeldBytes = limits.maxDataQueueBytes + limits.maxMessageBytes;
    this.#ended = ended;
    session.receiver = this;
  }

  /** The same life of the peer continues over another link. */
  move(to: InboundSession): void {
    // Only the last of the previous links is waited for.
    this.cutFormer();
    this.#formerSession = this.#session.isOver ? null : this.#session;
    this.#session = to;
    to.receiver = this;
    this.association.move(to.outbox);
  }

  received(session: InboundSession, body: Bytes): string | null {
    if (this.association.isClosed) return null;
    if (this.#formerSession === null || session === this.#formerSession) {
      // On Node.js 20, a socket keeps a context that a handler has entered.
      return runWithoutContext(() => this.association.receive(body));
    }
    const held = new Uint8Array(joined(body));
    this.#held.push(held);
    this.#heldBytes += held.length + HELD_RECORD_BYTES;
    if (this.#heldBytes > this.#maxHeldBytes) this.cutFormer();
    return null;
  }

  /** The peer's life is over. Its goodbye may have overtaken messages on the previous link. */
  gone(): void {
    this.isGone = true;
    if (this.#formerSession === null) this.#ended();
  }

  /** The end of the previous link makes this class read the waiting records. */
  cutFormer(): void {
    this.#formerSession?.cut();
  }

  over(session: InboundSession): void {
    if (session !== this.#formerSession || this.association.isClosed) return;
    this.#formerSession = null;
    const held = this.#held;
    this.#held = [];
    this.#heldBytes = 0;
    // A malformed record ends the session that brought the record.
    let isRead = false;
    try {
      isRead = held.every((body) => this.association.receive(body) === null);
    } finally {
      if (!isRead) this.#session.reject();
      if (this.isGone && !this.association.isClosed) this.#ended();
    }
  }
}
