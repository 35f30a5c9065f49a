/** Reads the messages of one run of a peer in order, even while its session is replaced. */

import { joined } from '../../codec/bytes.ts';
import { FIXED, type Limits } from '../../limits.ts';
import type { DataReceiver, Session } from '../../node/session/session.ts';
import type { Bytes } from '../../ports.ts';
import { runWithoutContext } from '../../system/no-context.ts';
import type { Association } from './association.ts';

/** The overhead counted for each buffered record, or tiny records would far exceed the limit. */
const HELD_RECORD_BYTES = 256;

/** The members of a session that `Inbound` uses. */
type InboundSession = Pick<Session, 'isOver' | 'outbox' | 'receiver' | 'cut' | 'reject'>;

type HeldLimits = Pick<Limits, 'maxDataQueueBytes' | 'maxMessageBytes'>;

/** A session, with the records that are buffered until all earlier links have ended. */
interface Source {
  readonly session: InboundSession;
  readonly held: Uint8Array[];
}

export class Inbound implements DataReceiver {
  readonly association: Association;
  /** Whether the peer is gone. `ended` still waits until the replaced links are fully read. */
  isGone = false;
  /**
   * The session whose messages are dispatched without buffering: the oldest one whose link has not
   * ended.
   */
  #first: InboundSession;
  /** The sessions that have replaced the first one, in order. The last is the present session. */
  readonly #later: Source[] = [];
  #heldBytes = 0;
  /**
   * True while buffered records are being read. It prevents a nested read, which would break the
   * order of messages, if a message handler ends a session.
   */
  #isCatchingUp = false;
  /**
   * The limit of buffered bytes, beyond which the oldest link is cut. It is large enough for the
   * peer's whole send queue (`maxDataQueueBytes` plus one message), since all of that may move to
   * the new link.
   */
  readonly #maxHeldBytes: number;
  #ended: (() => void) | null;

  /** `ended` is called once the peer has gone and all its messages were read. */
  constructor(
    association: Association,
    session: InboundSession,
    limits: HeldLimits,
    ended: () => void,
  ) {
    this.association = association;
    this.#first = session;
    this.#maxHeldBytes = limits.maxDataQueueBytes + limits.maxMessageBytes;
    this.#ended = ended;
    session.receiver = this;
  }

  /** Adds the session that replaces the current one, for the same run of the peer. */
  move(to: InboundSession): void {
    this.#later.push({ session: to, held: [] });
    to.receiver = this;
    this.association.move(to.outbox);
    if (this.#later.length > FIXED.maxReplacedLinks) this.#first.cut();
    this.over();
  }

  received(session: InboundSession, body: Bytes): string | null {
    if (this.association.isClosed) return null;
    // On Node.js 20, a socket would keep an async context that a handler has entered.
    if (session === this.#first) return runWithoutContext(() => this.association.receive(body));
    const held = new Uint8Array(joined(body));
    this.#later.find((source) => source.session === session)?.held.push(held);
    this.#heldBytes += cost(held);
    if (this.#heldBytes > this.#maxHeldBytes) this.#first.cut();
    return null;
  }

  /** Marks the peer as gone. Its goodbye may have overtaken messages on replaced links. */
  gone(): void {
    this.isGone = true;
    this.#endIfRead();
  }

  /** Cuts all replaced links. As each one ends, `over` reads the records buffered behind it. */
  cutReplaced(): void {
    const sessions = [this.#first, ...this.#later.map(({ session }) => session)];
    for (const session of sessions.slice(0, -1)) session.cut();
  }

  /**
   * Called when a link has ended. Links may end in any order, but their messages are read in the
   * order in which the links replaced each other.
   */
  over(): void {
    if (this.#isCatchingUp || !this.#first.isOver || this.association.isClosed) return;
    const next = this.#later.shift();
    if (next === undefined) return;
    const { session, held } = next;
    this.#first = session;
    for (const body of held) this.#heldBytes -= cost(body);
    // A malformed record ends the session that brought the record.
    let isRead = false;
    this.#isCatchingUp = true;
    try {
      isRead = held.every((body) => this.received(session, body) === null);
    } finally {
      this.#isCatchingUp = false;
      if (!isRead) session.reject();
      this.over();
      this.#endIfRead();
    }
  }

  #endIfRead(): void {
    if (!this.isGone || this.#later.length > 0 || this.#isCatchingUp) return;
    const ended = this.#ended;
    this.#ended = null;
    if (!this.association.isClosed) ended?.();
  }
}

function cost(held: Uint8Array): number {
  return held.length + HELD_RECORD_BYTES;
}
