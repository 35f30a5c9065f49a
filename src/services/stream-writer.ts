/** The replica's end of a stream. It reads the method's result only as fast as the caller reads. */
import type { ActorNode } from '../actors/actor-node.ts';
import type { Association } from '../actors/association/association.ts';
import type { ReplyTo } from '../actors/association/reply-to.ts';
import { discard, discardAll } from '../actors/association/unsent-streams.ts';
import type { ItemSender } from '../actors/streams/streams.ts';
import type { Turns, TurnTaker } from '../actors/streams/turns.ts';
import { isStream, isThenable } from '../codec/realm.ts';
import { NotSerializableError } from '../errors/actors.ts';
import { fieldsOf } from '../fields.ts';
import { SERVICES } from '../limits/services.ts';
import { isExpiring } from '../load/overload.ts';
import { type ItemSource, sourceOf } from './item-source.ts';
import { STREAM_END, type StreamRequest, withItemName } from './protocol.ts';

/** Distinguishes the refusal of an item from an error of the same class that the method throws. */
export class UnsendableItem extends Error {}

/** The call that a writer sends the items of. */
export interface StreamedCall {
  sentFirstItem(): void;
  /** The source has failed after the caller had left. */
  threwLate(error: unknown): void;
}

export class StreamWriter implements ItemSender, TurnTaker {
  readonly #node: ActorNode;
  readonly #to: Association;
  readonly #request: StreamRequest;
  readonly #replyTo: ReplyTo;
  readonly #turns: Turns;
  #sent = 0;
  #confirmed = 0;
  /** The value of `#sent` at the last mark. */
  #marked = 0;
  #bytesSinceMark = 0;
  #hasSentAll = false;
  /** Whether the source has ended or failed by itself. */
  #isExhausted = false;
  /** Since when the next item is due. Null while the method waits for the caller or the link. */
  #dueSince: number | null;
  #wake: (() => void) | undefined;
  #onClosed: (() => void) | undefined;

  constructor(node: ActorNode, to: Association, request: StreamRequest, replyTo: ReplyTo) {
    this.#node = node;
    this.#to = to;
    this.#request = request;
    this.#replyTo = replyTo;
    this.#dueSince = node.ports.clock.now();
    this.#turns = node.streams.addSender(to, request.token, this);
    replyTo.lend(() => this.#closed());
  }

  get hasSent(): boolean {
    return this.#sent > 0;
  }

  /** Whether a caller that leaves now has probably timed out. */
  isOverdue(now: number): boolean {
    const { timeoutMs } = this.#request;
    return this.#dueSince !== null && isExpiring({ readAt: this.#dueSince, timeoutMs }, now);
  }

  /**
   * Sends the items of a method's result, and resolves to the reply that ends the call. If the
   * caller leaves, it settles once the source is closed.
   */
  async write(result: unknown, call: StreamedCall): Promise<unknown> {
    const source = sourceOf(isThenable(result) ? await result : result);
    try {
      await new Promise<void>((resolve, reject: (error: unknown) => void) => {
        this.#onClosed = resolve;
        this.#copy(source, call).then(resolve, (error: unknown) => {
          if (!this.#replyTo.isDone) reject(error);
          else if (fieldsOf(error).code !== 'ERR_STREAM_PREMATURE_CLOSE') call.threwLate(error);
        });
      });
    } finally {
      // The reply could overtake a large item, or hide its loss, so all items must arrive first.
      this.#dueSince = null;
      this.#hasSentAll = true;
      await Promise.all([this.#isExhausted || source.close(), this.#flush()]);
    }
    return STREAM_END;
  }

  confirmed(count: unknown): void {
    if (typeof count === 'number' && count > this.#confirmed) this.#confirmed = count;
    this.wake();
  }

  dropped(): void {
    this.#replyTo.fail('cancelled', 'yes');
  }

  repeat(): void {
    const mark = ['stream.mark', this.#request.token, this.#sent, this.#hasSentAll] as const;
    this.#node.retryQueue.sendToSystem(this.#to, mark);
  }

  wake(): void {
    this.#wake?.();
  }

  async #copy(source: ItemSource, call: StreamedCall): Promise<void> {
    const replyTo = this.#replyTo;
    while (!replyTo.isDone) {
      let next: IteratorResult<unknown>;
      try {
        next = await source.next();
      } catch (error) {
        this.#isExhausted = true;
        throw error;
      }
      this.#isExhausted = Boolean(next.done);
      if (next.done && isStream(next.value)) throw returnedStream(next.value);
      if (next.done) return;
      this.#dueSince = null;
      while (!replyTo.isDone && !this.#turns.take(this)) await this.#sleep();
      if (replyTo.isDone) return;
      if (!this.#send(next.value, source)) continue;
      if (this.#sent === 1) call.sentFirstItem();
      if (this.#bytesSinceMark >= SERVICES.streamWindowBytes / 2) await this.#mark();
      this.#dueSince = this.#node.ports.clock.now();
    }
  }

  /** Returns false if the source has split the item instead. */
  #send(item: unknown, source: ItemSource): boolean {
    let bytes = 0;
    try {
      const { token } = this.#request;
      const message = ['stream.item', token, this.#sent, item] as const;
      bytes = Math.max(this.#to.sendItem(message), SERVICES.minItemBytes);
    } catch (error) {
      if (fieldsOf(error).isTooLarge && source.split?.(item)) return false;
      discardAll(item);
      throw new UnsendableItem('', { cause: withItemName(error) });
    } finally {
      this.#turns.pass(this, bytes);
    }
    this.#sent += 1;
    this.#bytesSinceMark += bytes;
    return true;
  }

  /** Ends one half of the window, and waits until the caller has read the half before it. */
  #mark(): Promise<void> {
    const previous = this.#marked;
    this.#marked = this.#sent;
    this.#bytesSinceMark = 0;
    this.repeat();
    return this.#untilConfirmed(previous);
  }

  async #flush(): Promise<void> {
    if (this.#replyTo.isDone || this.#confirmed >= this.#sent) return;
    this.repeat();
    await this.#untilConfirmed(this.#sent);
  }

  async #untilConfirmed(count: number): Promise<void> {
    while (this.#confirmed < count && !this.#replyTo.isDone) await this.#sleep();
  }

  #sleep(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  #closed(): void {
    this.#node.streams.remove('senders', this.#to, this.#request.token);
    this.#turns.pass(this);
    this.#onClosed?.();
    this.wake();
  }
}

/** Without this error, a forgotten `yield*` would give an empty stream that looks complete. */
function returnedStream(stream: unknown): UnsendableItem {
  discard(stream);
  const reason = 'is a stream that the generator has returned: write `yield*` instead of `return`';
  return new UnsendableItem('', { cause: new NotSerializableError('item', reason) });
}
