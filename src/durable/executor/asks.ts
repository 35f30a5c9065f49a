/**
 * Tracks the requests to an entity. A request is pending until it gets a reply. The reply is then
 * stored as a receipt, because the caller may retry if a connection breaks or the entity moves. A
 * retry gets the reply from the receipt, so its event does not run twice.
 */

import type { Answer, EntityRecord, ReturnAddress, StoredAsk } from '../record/entity-record.ts';
import { isPersistent } from '../record/request-id.ts';
import { ShortLivedMap } from '../support/short-lived-map.ts';

/**
 * Maximum number of receipts (replies stored for retries) in a record. The oldest ones beyond that
 * move to a separate table. Until they expire, each new call costs a lookup in that table. Only a
 * burst of calls reaches the limit, because a caller's next event acknowledges the replies that it
 * has received, which deletes their receipts.
 */
const MAX_RECEIPTS = 1_024;
const MAX_RECEIPT_BYTES = 1_048_576;
/**
 * If expired receipts (replies stored for retries) take more bytes than this, the entity makes an
 * extra write to remove them before it is unloaded. They would otherwise stay in the record until
 * its next write, perhaps for years.
 */
const UNTIDY_BYTES = 200;
/** The approximate number of bytes that a receipt takes in a record, not counting its reply. */
const RECEIPT_BYTES = 4;

/**
 * Bit flags that say where a record refers to a request's `replyTo`, the reference through which
 * the machine replies: in the machine's state, in its pending effects, or in both.
 */
export const HOLDER = { state: 1, effects: 2 } as const;

/**
 * Maps a request's id to `HOLDER` flags, which say whether its `replyTo` object is in the machine's
 * state, in a pending effect, or both. The machine replies through that object, so it cannot reply
 * to a request that is not listed.
 */
export type Held = Pick<ReadonlyMap<string, number>, 'get'>;

/** A reply together with its encoded form. */
export interface Reply {
  readonly answer: Answer;
  readonly bytes: Uint8Array;
}

export interface Ask extends StoredAsk {
  answer: Uint8Array | null;
  until: number;
  isLent: boolean;
  back: ReturnAddress | null;
}

export interface Answered {
  readonly ask: Ask;
  readonly reply: Reply;
}

/**
 * The stored reply to a completed request, with which a retry of the request is answered. `print`
 * is the hash of the event, and `until` is the time at which the receipt expires.
 */
export type Receipt = Pick<StoredAsk, 'id' | 'print' | 'until'> & { readonly answer: Uint8Array };

export interface StoredAsks extends Pick<EntityRecord, 'asks' | 'spilledUntil'> {
  /** The requests that got their reply since the last record. */
  readonly answered: readonly Answered[];
  readonly receipts: readonly Receipt[];
}

export class Asks {
  readonly #asks = new ShortLivedMap<string, Ask>();
  readonly #nothing: Reply;
  #spilledUntil: number;
  #answered: Answered[] = [];
  #answeredBytes = 0;
  /**
   * The pending requests whose `replyTo` is no longer in the machine's state, but is still held by
   * an effect that has yet to run, such as an action whose event carries it. If the effects do not
   * reply, `effectsRan` replies `undefined`.
   */
  #ending: Ask[] = [];

  /**
   * @param pausedMs How long the entity may have been unreachable because no node owned it. Callers
   *   could not retry during that time, so it is added to the expiry time of each stored request.
   * @param nothing The encoded reply `undefined`, for requests that the machine does not answer.
   */
  constructor(
    stored: Pick<EntityRecord, 'asks' | 'spilledUntil'>,
    pausedMs: number,
    nothing: Reply,
  ) {
    this.#nothing = nothing;
    this.#spilledUntil = stored.spilledUntil;
    for (const ask of stored.asks) this.#asks.set(ask.id, { ...ask, until: ask.until + pausedMs });
  }

  /**
   * Receipts (replies stored for retries) that do not fit in the record move to a separate table.
   * This is the wall-clock time at which the last of those expires.
   */
  get spilledUntil(): number {
    return this.#spilledUntil;
  }

  /**
   * Until this wall-clock time, each call must also look for its receipt (stored reply) in the
   * table that holds the receipts that are not in the record.
   */
  spillUntil(until: number): void {
    this.#spilledUntil = Math.max(this.#spilledUntil, until);
  }

  /** The total size in bytes of the replies that were given since the last record was written. */
  get answeredBytes(): number {
    return this.#answeredBytes;
  }

  get(id: string): Ask | undefined {
    return this.#asks.get(id);
  }

  begin({ id, print, until, back }: Pick<StoredAsk, 'id' | 'print' | 'until' | 'back'>): Ask {
    const ask = { id, print, answer: null, until, isLent: false, back };
    this.#asks.set(id, ask);
    return ask;
  }

  /**
   * Forgets a request without storing a reply for its retries. There are two uses:
   * - The request's event had no effect.
   * - The machine has forwarded the request to another entity, which replies to the sender
   *   directly.
   */
  drop(id: string): void {
    this.#asks.delete(id);
  }

  /** Sets the reply of a request. Does nothing if the request already has a reply. */
  close(ask: Ask, reply: Reply): void {
    if (ask.answer !== null) return;
    ask.answer = reply.bytes;
    this.#answered.push({ ask, reply });
    this.#answeredBytes += reply.bytes.length;
  }

  /**
   * Replies to a request whose event has not run, without storing the reply for retries. A stored
   * reply would mark the request's idempotency key as used, so a later request with that key would
   * be treated as a duplicate.
   */
  closeWithoutReceipt(ask: Ask, reply: Reply): void {
    this.close(ask, reply);
    this.drop(ask.id);
  }

  /**
   * Deletes the stored replies to these requests. Their callers have confirmed that they received
   * the replies, and so will not retry. Replies to requests with an idempotency key are kept.
   */
  acknowledge(ids: readonly string[]): void {
    for (const id of ids) {
      const ask = this.#asks.get(id);
      if (ask?.answer && ask.print === null) this.#asks.delete(id);
    }
  }

  /**
   * Whether expired replies take so much room in the record that removing them is worth a write.
   */
  areUntidy(now: number): boolean {
    const old = this.#asks.values().filter(({ answer, until }) => answer !== null && until <= now);
    return bytesOf(old) + old.length * RECEIPT_BYTES > UNTIDY_BYTES;
  }

  /**
   * Returns the requests to store in the next record. It first replies to those that the machine
   * can no longer answer:
   *
   * - If nothing holds a request's `replyTo`, the reply is `undefined`.
   * - If the machine holds it but has finished, the reply is the machine's `output`.
   *
   * It also drops the pending requests that have expired (see `isAwaited`).
   */
  store(
    held: Held,
    now: number,
    delegatedUntil: number,
    output: ((ask: Ask) => Reply) | null,
  ): StoredAsks {
    const closed: Receipt[] = [];
    const receipts: Receipt[] = [];
    this.#ending = [];
    for (const ask of this.#asks.values()) {
      if (ask.answer === null) this.#settle(ask, held.get(ask.id), output);
      if (!isAnswered(ask)) {
        if (!isAwaited(ask, now, delegatedUntil)) this.#asks.delete(ask.id);
      } else if (ask.back === null && !isPersistent(ask.id) && ask.until > now) closed.push(ask);
      else {
        this.#asks.delete(ask.id);
        if (isPersistent(ask.id)) receipts.push(ask);
      }
    }
    for (const receipt of overflowOf(closed)) {
      this.#asks.delete(receipt.id);
      this.spillUntil(receipt.until);
      receipts.push(receipt);
    }
    const answered = this.#answered;
    this.#answered = [];
    this.#answeredBytes = 0;
    return { asks: this.#asks.values(), spilledUntil: this.#spilledUntil, answered, receipts };
  }

  #settle(ask: Ask, holder: number | undefined, output: ((ask: Ask) => Reply) | null): void {
    if (ask.isLent) return;
    if (holder === undefined) this.close(ask, this.#nothing);
    else if (holder === HOLDER.effects) this.#ending.push(ask);
    else if (holder === HOLDER.state && output !== null) this.close(ask, output(ask));
  }

  /**
   * Replies `undefined` to the requests that only a pending effect, such as an action, could still
   * have answered, but did not. Call it after the effects of the last record have run.
   *
   * Returns those requests. Their events are already stored, so their callers can get the reply
   * without waiting for another write.
   */
  effectsRan(): readonly Answered[] {
    const ended = this.#ending.filter(({ answer, isLent }) => answer === null && !isLent);
    this.#ending = [];
    for (const ask of ended) this.close(ask, this.#nothing);
    return ended.map((ask) => ({ ask, reply: this.#nothing }));
  }
}

function isAnswered(ask: Ask): ask is Ask & Receipt {
  return ask.answer !== null;
}

/**
 * Whether to keep waiting for the reply to a pending request.
 *
 * - An ordinary call is kept until it expires (`until`).
 * - A request with an idempotency key, or from another entity, is kept indefinitely.
 * - The exception is such a request whose `replyTo` the machine has passed on (`isLent`). It is
 *   dropped at `until` plus a grace period, in which the new holder of the `replyTo` may reply.
 *
 * `delegatedUntil` is `now` minus that grace period.
 */
function isAwaited({ id, until, isLent, back }: Ask, now: number, delegatedUntil: number): boolean {
  if (back === null && !isPersistent(id)) return until > now;
  return !isLent || until > delegatedUntil;
}

function bytesOf(asks: readonly Pick<StoredAsk, 'answer'>[]): number {
  return asks.reduce((sum, { answer }) => sum + (answer?.length ?? 0), 0);
}

/**
 * A record has limited room for receipts (replies stored for retries). Returns the oldest ones that
 * do not fit, which must move to a separate table.
 */
function overflowOf(receipts: readonly Receipt[]): readonly Receipt[] {
  let bytes = bytesOf(receipts);
  let count = 0;
  while (receipts.length - count > MAX_RECEIPTS || bytes > MAX_RECEIPT_BYTES) {
    bytes -= receipts[count]?.answer.length ?? 0;
    count += 1;
  }
  return receipts.slice(0, count);
}
