/**
 * Reads the messages of one run of a peer in order, even while its session is replaced.
 *
 * From a replacement until the node has caught up, records are buffered and read in time slices.
 */

import { joined } from '../../codec/bytes.ts';
import { FIXED, type Limits } from '../../limits.ts';
import type { DataReceiver, Session } from '../../node/session/session.ts';
import type { Bytes, Clock } from '../../ports.ts';
import { Fifo } from '../../support/fifo.ts';
import { runWithoutContext } from '../../system/no-context.ts';
import type { TimeSlices } from '../../transport/time-slices.ts';
import type { Association } from './association.ts';

/** The overhead counted for each buffered record, or tiny records would far exceed the limit. */
const HELD_RECORD_BYTES = 256;

/** The members of a session that `Inbound` uses. */
type InboundSession = Pick<Session, 'isOver' | 'outbox' | 'receiver' | 'cut' | 'reject'>;

export interface InboundHost {
  readonly limits: Pick<Limits, 'maxDataQueueBytes' | 'maxMessageBytes'>;
  readonly ports: { readonly clock: Pick<Clock, 'afterPoll'> };
  readonly reporter: { bug(error: unknown): void };
  /** Shared by all peers, since many links may be replaced at the same time. */
  readonly slices: TimeSlices;
}

/** A session, with its records that have arrived and are not read yet. */
interface Source {
  readonly session: InboundSession;
  readonly held: Fifo<Uint8Array>;
}

export class Inbound implements DataReceiver {
  readonly association: Association;
  /** Whether the peer is gone. `ended` still waits until all its records are read. */
  isGone = false;
  readonly #host: InboundHost;
  #present: Source;
  /** The replaced sessions that are still open or have unread records, oldest first. */
  #replaced: Source[] = [];
  #heldBytes = 0;
  /**
   * The limit of buffered bytes, beyond which records are read at once, or else the oldest link is
   * cut. It is large enough for the peer's whole send queue (`maxDataQueueBytes` plus one message),
   * since all of that may move to the new link.
   */
  readonly #maxHeldBytes: number;
  /** The bytes to read in return for those that have arrived. Negative after a larger record. */
  #owedBytes = 0;
  /** The last record of a replaced link, while that link is emptied. */
  #emptying: Uint8Array | null = null;
  /**
   * True while a buffered record is being read. It prevents a nested read, which would break the
   * order of messages, if a message handler ends a session.
   */
  #isReading = false;
  #ended: (() => void) | null;
  readonly #step = () => this.#emptying === null && this.#readNext();

  /** `ended` is called once the peer has gone and all its messages were read. */
  constructor(
    association: Association,
    session: InboundSession,
    host: InboundHost,
    ended: () => void,
  ) {
    this.association = association;
    this.#host = host;
    this.#present = { session, held: new Fifo() };
    this.#maxHeldBytes = host.limits.maxDataQueueBytes + host.limits.maxMessageBytes;
    this.#ended = ended;
    association.rejectLink = () => this.#present.session.reject();
    session.receiver = this;
  }

  /** Adds the session that replaces the current one, for the same run of the peer. */
  move(to: InboundSession): void {
    this.#replaced = [...this.#replaced, this.#present].filter((source) => !isRead(source));
    this.#present = { session: to, held: new Fifo() };
    to.receiver = this;
    this.association.move(to.outbox);
    const open = this.#replaced.filter(({ session }) => !session.isOver);
    if (open.length > FIXED.maxReplacedLinks) open[0]?.session.cut();
  }

  received(session: InboundSession, body: Bytes): string | null {
    if (this.association.isClosed) return null;
    if (this.#isCaughtUp) return this.#dispatch(body);
    const replaced = this.#replaced.find((source) => source.session === session);
    const record = new Uint8Array(joined(body));
    (replaced ?? this.#present).held.push(record);
    this.#heldBytes += cost(record);
    if (replaced && (this.#emptying || this.#host.slices.isSpent)) this.#keepEmptying(record);
    if (this.#replaced.every((source) => source.session.isOver)) this.#readAsMuchAs(record);
    while (this.#heldBytes > this.#maxHeldBytes && this.#readNext());
    if (this.#heldBytes > this.#maxHeldBytes) this.#replaced[0]?.session.cut();
    this.#host.slices.read(this.#step);
    return null;
  }

  /** Marks the peer as gone. Its goodbye may have overtaken messages on replaced links. */
  gone(): void {
    this.isGone = true;
    this.#endIfRead();
  }

  /** Cuts all replaced links, and reads all buffered records at once. */
  cutReplaced(): void {
    for (const { session } of [...this.#replaced]) session.cut();
    while (this.#readNext());
  }

  /**
   * Called when a link has ended. Links may end in any order, but their messages are read in the
   * order in which the links replaced each other.
   */
  over(): void {
    if (!this.#isCaughtUp) this.#host.slices.read(this.#step);
  }

  get #isCaughtUp(): boolean {
    return this.#replaced.length === 0 && this.#heldBytes === 0;
  }

  /**
   * Suspends the time slices until an I/O poll brings nothing more from a replaced link. Both sides
   * give that link only a limited time to close. If a busy node read it at the pace of its
   * handlers, the megabytes in the buffers of the sockets would be lost.
   */
  #keepEmptying(record: Uint8Array): void {
    this.#emptying = record;
    this.#host.ports.clock.afterPoll(() => {
      if (this.#emptying !== record) return;
      this.#emptying = null;
      this.#host.slices.read(this.#step);
    });
  }

  /**
   * Reads as many bytes as have arrived. So the buffer does not grow, and the link slows down its
   * sender, as it does without a buffer.
   */
  #readAsMuchAs(record: Uint8Array): void {
    const before = this.#heldBytes;
    this.#owedBytes += cost(record);
    while (before - this.#heldBytes < this.#owedBytes && this.#readNext());
    this.#owedBytes = Math.min(0, this.#owedBytes - (before - this.#heldBytes));
  }

  /** Reads the oldest record, or drops a link that is fully read. False if neither is possible. */
  #readNext(): boolean {
    if (this.#isReading || this.association.isClosed) return false;
    const [oldest] = this.#replaced;
    const source = oldest ?? this.#present;
    const record = source.held.shift();
    if (record !== undefined) this.#read(source, record);
    else if (oldest?.session.isOver) this.#replaced.shift();
    else return false;
    this.#endIfRead();
    return true;
  }

  #read({ session, held }: Source, record: Uint8Array): void {
    this.#heldBytes -= cost(record);
    this.#isReading = true;
    let isSound = false;
    try {
      isSound = this.#dispatch(record) === null;
    } catch (error) {
      this.#host.reporter.bug(error);
    }
    this.#isReading = false;
    if (isSound) return;
    // A malformed record ends the session that brought the record.
    for (const dropped of held.take()) this.#heldBytes -= cost(dropped);
    session.reject();
  }

  #dispatch(body: Bytes): string | null {
    // The next message of this read must not see an async context that a handler has entered.
    return runWithoutContext(() => this.association.receive(body));
  }

  #endIfRead(): void {
    if (!this.isGone || !this.#isCaughtUp || this.#isReading) return;
    const ended = this.#ended;
    this.#ended = null;
    if (!this.association.isClosed) ended?.();
  }
}

function isRead({ session, held }: Source): boolean {
  return session.isOver && held.length === 0;
}

function cost(held: Uint8Array): number {
  return held.length + HELD_RECORD_BYTES;
}
