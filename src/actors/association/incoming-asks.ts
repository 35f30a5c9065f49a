/** Replies to the asks from one run of a node, and tracks those that are pending. */

import type { Foreign } from '../../codec/foreign.ts';
import { type AskReason, type Delivered, OverloadedError } from '../../errors/actors.ts';
import { FIXED, type Limits } from '../../limits.ts';
import { isOverloadCause } from '../../load/refusals.ts';
import type { NodeId } from '../../membership/node-id.ts';
import type { Outbox } from '../../node/session/outbox.ts';
import type { Ports } from '../../ports.ts';
import { DATA, SYSTEM_ACTOR, writeAsk } from '../../wire/data.ts';
import type { DeadLetters } from './dead-letters.ts';
import type { Deadlines } from './deadlines.ts';
import {
  type Receiver,
  ThrownText,
  tooLarge,
  writeFailure,
  writePayload,
} from './message-writing.ts';
import type { OverloadReports } from './overload-reports.ts';
import type { PayloadWarnings } from './payload-warnings.ts';
import { ReplyOverflow, type ReplyReserve } from './reply-overflow.ts';
import type { Asker, ReplyTo } from './reply-to.ts';

export interface AnswerHost {
  readonly ports: Pick<Ports, 'clock' | 'counters'>;
  readonly limits: Pick<Limits, 'maxPendingAsks'>;
  readonly deadlines: Deadlines;
  readonly foreign: Foreign;
  readonly deadLetters: DeadLetters;
  readonly payloadWarnings?: PayloadWarnings;
  readonly overloadReports?: OverloadReports;
  /** Without it, a large reply must fit into the send queue. */
  readonly replyReserve?: ReplyReserve;
}

/** What replies to an ask: a method by its full name, or else an actor by its number. */
type Source = string | number;

function nameOf(source: Source): string {
  if (typeof source === 'string') return `the method ${source}`;
  return source === SYSTEM_ACTOR ? 'the node itself' : `the actor #${source}`;
}

/** The fewest asks between two copies of the open asks, so that copying costs next to nothing. */
const RENEW_AFTER = 256;

/** The outbox is null once the association is closed. */
type Peer = Receiver & {
  readonly nodeId: NodeId;
  readonly uid: string;
  readonly outbox: Outbox | null;
};

export class IncomingAsks implements Asker {
  readonly nodeId: NodeId;
  readonly #peer: Peer;
  readonly #host: AnswerHost;
  /** The asks that await a reply from a local actor, by number. */
  open = new Map<number, ReplyTo>();
  /** The calls of services that have not started yet. Their queues have limits of their own. */
  waitingCount = 0;
  /** The number of asks that were added to `open` since it was created. */
  #heldCount = 0;
  /** The number of refusals that were added to a full outbox since it last had room. */
  #refusalsBeyondLimit = 0;
  /** Null until replies have filled the outbox for the first time. */
  #overflow: ReplyOverflow | null = null;

  constructor(peer: Peer, host: AnswerHost) {
    this.nodeId = peer.nodeId;
    this.#peer = peer;
    this.#host = host;
  }

  /** Whether earlier replies of the source overflow the outbox, so its asks should not run. */
  overflows(source: Source): boolean {
    if (this.#overflow === null || !this.#overflow.hasSources) return false;
    return this.#overflow.overflows(nameOf(source), this.#peer.outbox?.freeBytes ?? 0);
  }

  reply(by: number, ask: number, value: unknown, method?: string): unknown {
    // Most asks are answered synchronously, and `delete` hashes its key even if the map is empty.
    if (this.open.size > 0) this.open.delete(ask);
    try {
      this.#put(DATA.reply, by, ask, value, method ?? by);
      return undefined;
    } catch (error) {
      if (error instanceof OverloadedError) {
        this.#dropped(ask, value);
        this.#host.payloadWarnings?.replyDropped(nameOf(method ?? by), this.nodeId);
        this.#refuse(by, ask, 'overloaded', 'yes');
      } else this.fail(by, ask, 'not_serializable', 'yes', error, method);
      return error;
    }
  }

  fail(
    by: number,
    ask: number,
    reason: AskReason,
    delivered: Delivered,
    error?: unknown,
    method?: string,
  ): void {
    this.open.delete(ask);
    if (reason === 'busy' && isOverloadCause(error))
      this.#host.overloadReports?.refused(nameOf(by));
    const failure = writeFailure(reason, delivered, error);
    try {
      this.#put(DATA.fail, by, ask, failure, method ?? by);
    } catch (problem) {
      if (problem instanceof OverloadedError) return this.#refuse(by, ask, reason, delivered);
      if (error instanceof ThrownText) return this.#dropped(ask, failure);
      // The error cannot be serialized, so send only its message.
      this.fail(by, ask, reason, delivered, new ThrownText(error), method);
    }
  }

  hold(ask: number, replyTo: ReplyTo, readAt = this.#host.ports.clock.now()): void {
    this.#renewOpen();
    this.open.set(ask, replyTo);
    replyTo.heldUntil = readAt + Math.min(replyTo.timeoutMs, FIXED.maxTimerMs);
    this.#host.deadlines.expect(replyTo.heldUntil);
  }

  /**
   * Replaces `open` by a copy from time to time. V8 rebuilds the table of a `Map` as entries come
   * and go, and the discarded tables of an old `Map` keep settled asks alive until a full garbage
   * collection.
   */
  #renewOpen(): void {
    this.#heldCount += 1;
    if (this.#heldCount < RENEW_AFTER + 4 * this.open.size) return;
    this.#heldCount = 0;
    this.open = new Map(this.open);
  }

  /** Cancels an ask whose caller no longer waits for the reply. */
  cancel(ask: number): void {
    const replyTo = this.open.get(ask);
    this.open.delete(ask);
    replyTo?.cancel();
    const source = this.#overflow?.remove(ask);
    if (source === undefined) return;
    this.#host.ports.counters.add('replies.dropped');
    this.#host.payloadWarnings?.replyDropped(source, this.nodeId);
  }

  /**
   * Cancels the asks that have timed out, in case the caller's own cancellation was lost. Returns
   * the earliest deadline of the others.
   */
  expire(now: number): number {
    let earliest = Number.POSITIVE_INFINITY;
    for (const [ask, replyTo] of this.open) {
      if (replyTo.heldUntil <= now) this.cancel(ask);
      else earliest = Math.min(earliest, replyTo.heldUntil);
    }
    return earliest;
  }

  cancelAll(): void {
    for (const replyTo of [...this.open.values()]) replyTo.cancel();
    this.open.clear();
  }

  #dropped(ask: number, answer: unknown): void {
    this.#host.ports.counters.add('replies.dropped');
    this.#host.deadLetters.unanswered(this.#peer, ask, answer);
  }

  /**
   * Sends a short failure reply even though the outbox is full, for at most `maxPendingAsks` asks.
   * Further callers time out. Asks to the system actor never get such a reply: its callers assume
   * that a request was not carried out if it fails with anything but a timeout.
   */
  #refuse(by: number, ask: number, reason: AskReason, delivered: Delivered): void {
    if (by === SYSTEM_ACTOR || this.#refusalsBeyondLimit >= this.#host.limits.maxPendingAsks)
      return;
    const { outbox } = this.#peer;
    const writer = outbox?.open(true);
    if (!writer) return;
    this.#refusalsBeyondLimit += 1;
    writer.number(DATA.fail);
    writeAsk(writer, ask);
    writer.payload(writeFailure(reason, delivered));
    outbox?.close();
  }

  /** @throws NotSerializableError, OverloadedError */
  #put(code: number, by: number, ask: number, value: unknown, source: Source): void {
    const { outbox } = this.#peer;
    if (outbox === null) return;
    const { foreign, limits } = this.#host;
    const { isFull } = outbox;
    // An answer of the system actor must not overtake earlier messages of the system actor, which
    // may wait outside a full outbox.
    const target = by === SYSTEM_ACTOR ? SYSTEM_ACTOR : null;
    const isUrgent =
      isFull &&
      target === null &&
      !outbox.exceedsLimitBy(limits.maxPendingAsks, FIXED.smallReplyBytes);
    const writer = outbox.open(isUrgent);
    if (writer === null) throw new OverloadedError(this.nodeId);
    if (!isFull) this.#refusalsBeyondLimit = 0;
    writer.number(code);
    writeAsk(writer, ask);
    writePayload(this.#peer, outbox, writer, value, foreign, target);
    const isLarge = outbox.messageBytes > FIXED.smallReplyBytes;
    if (isLarge && isFull) return this.#borrow(outbox, ask, nameOf(source));
    if (!outbox.close(target)) throw tooLarge();
    if (isLarge && target === null && outbox.freeBytes <= 0) this.#mark(nameOf(source));
  }

  /** Moves the open message of a full outbox to the reserve. Throws as `#put` does. */
  #borrow(outbox: Outbox, ask: number, source: string): void {
    const overflow = this.#mark(source);
    if (!overflow.mayBorrow(source, outbox.messageBytes)) {
      outbox.undo();
      throw new OverloadedError(this.nodeId);
    }
    const padded = outbox.detach();
    if (padded === null) throw tooLarge();
    overflow.borrow(ask, source, padded);
    outbox.spare = overflow;
  }

  #mark(source: string): ReplyOverflow {
    const { replyReserve = { freeBytes: 0 }, ports } = this.#host;
    this.#overflow ??= new ReplyOverflow(replyReserve, ports.clock);
    this.#overflow.mark(source);
    return this.#overflow;
  }
}
