/** Replies to the asks from one run of a node, and tracks those that are pending. */

import type { Foreign } from '../../codec/foreign.ts';
import { type AskReason, type Delivered, OverloadedError } from '../../errors/actors.ts';
import { FIXED, type Limits } from '../../limits.ts';
import type { NodeId } from '../../membership/node-id.ts';
import type { Outbox } from '../../node/session/outbox.ts';
import type { Ports } from '../../ports.ts';
import { DATA, SERVICE, writeAsk } from '../../wire/data.ts';
import type { DeadLetters } from './dead-letters.ts';
import type { Deadlines } from './deadlines.ts';
import { closeMessage, openMessage, ThrownText, writeFailure } from './message-writing.ts';
import type { Asker, ReplyTo } from './reply-to.ts';

export interface AnswerHost {
  readonly ports: Pick<Ports, 'clock' | 'counters'>;
  readonly limits: Pick<Limits, 'maxPendingAsks'>;
  readonly deadlines: Deadlines;
  readonly foreign: Foreign;
  readonly deadLetters: DeadLetters;
}

/** The outbox is null once the association is closed. */
type Peer = { readonly nodeId: NodeId; readonly uid: string; readonly outbox: Outbox | null };

export class IncomingAsks implements Asker {
  readonly nodeId: NodeId;
  readonly #peer: Peer;
  readonly #host: AnswerHost;
  /** The asks that await a reply from a local actor, by number. */
  readonly open = new Map<number, ReplyTo>();
  /** The number of refusals that were added to a full outbox since it last had room. */
  #refusalsBeyondLimit = 0;

  constructor(peer: Peer, host: AnswerHost) {
    this.nodeId = peer.nodeId;
    this.#peer = peer;
    this.#host = host;
  }

  reply(by: number, ask: number, value: unknown): unknown {
    // Most asks are answered synchronously, and `delete` hashes its key even if the map is empty.
    if (this.open.size > 0) this.open.delete(ask);
    try {
      this.#put(DATA.reply, by, ask, value);
      return undefined;
    } catch (error) {
      if (error instanceof OverloadedError) {
        this.#dropped(ask, value);
        this.#refuse(by, ask, 'overloaded', 'yes');
      } else this.fail(by, ask, 'not_serializable', 'yes', error);
      return error;
    }
  }

  fail(by: number, ask: number, reason: AskReason, delivered: Delivered, error?: unknown): void {
    this.open.delete(ask);
    const failure = writeFailure(reason, delivered, error);
    try {
      this.#put(DATA.fail, by, ask, failure);
    } catch (problem) {
      if (problem instanceof OverloadedError) return this.#refuse(by, ask, reason, delivered);
      if (error instanceof ThrownText) return this.#dropped(ask, failure);
      // The error cannot be serialized, so send only its message.
      this.fail(by, ask, reason, delivered, new ThrownText(error));
    }
  }

  hold(ask: number, replyTo: ReplyTo): void {
    this.open.set(ask, replyTo);
    replyTo.heldUntil =
      this.#host.ports.clock.now() + Math.min(replyTo.timeoutMs, FIXED.maxTimerMs);
    this.#host.deadlines.expect(replyTo.heldUntil);
  }

  /** Cancels an ask whose caller no longer waits for the reply. */
  cancel(ask: number): void {
    const replyTo = this.open.get(ask);
    this.open.delete(ask);
    replyTo?.cancel();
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
   * Further callers time out. Asks to the service never get such a reply: its callers assume that a
   * request was not carried out if it fails with anything but a timeout.
   */
  #refuse(by: number, ask: number, reason: AskReason, delivered: Delivered): void {
    if (by === SERVICE || this.#refusalsBeyondLimit >= this.#host.limits.maxPendingAsks) return;
    const { outbox } = this.#peer;
    const writer = outbox?.open(true);
    if (!writer) return;
    this.#refusalsBeyondLimit += 1;
    writer.number(DATA.fail);
    writeAsk(writer, ask);
    writer.payload(writeFailure(reason, delivered));
    outbox?.close();
  }

  #put(code: number, by: number, ask: number, value: unknown): void {
    const { outbox } = this.#peer;
    if (outbox === null) return;
    const writer = openMessage(outbox, this.nodeId);
    this.#refusalsBeyondLimit = 0;
    writer.number(code);
    writeAsk(writer, ask);
    // An answer of the service must not overtake earlier messages of the service.
    const target = by === SERVICE ? SERVICE : null;
    closeMessage(outbox, writer, value, this.#host.foreign, target);
  }
}
