/**
 * The questions to an entity: those that are open, and receipts of those that a program may repeat.
 * An asker repeats a question when a link breaks or the entity moves, and it must not run twice.
 */
import { BriefMap } from '../containers/brief-map.ts';
import type { Answer, EntityRecord, ReturnAddress, StoredAsk } from '../record/entity-record.ts';
import { isPersistent } from '../record/request-id.ts';

/**
 * Receipts in a record. Askers acknowledge theirs with the next event, so only a burst goes beyond.
 * The oldest then move to the table of answers, which costs a read before each write for a while.
 */
const MAX_RECEIPTS = 1_024;
const MAX_RECEIPT_BYTES = 1_048_576;
/** Before a sleep, receipts of this size are worth a write that leaves them out. */
const UNTIDY_BYTES = 200;
/** What a receipt takes beside its answer. */
const RECEIPT_BYTES = 4;

/** The parts of a record that may hold a `replyTo`, as bits: both may hold the same. */
export const HOLDER = { state: 1, effects: 2 } as const;

/** The holders by the ids of questions: these may still be answered. */
export type Held = Pick<ReadonlyMap<string, number>, 'get'>;

/** An answer with its stored form. */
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

/** An ask that leaves the record for the table of answers. */
export type Receipt = Pick<StoredAsk, 'id' | 'print' | 'until'> & { readonly answer: Uint8Array };

export interface StoredAsks extends Pick<EntityRecord, 'asks' | 'spilledUntil'> {
  /** Since the last record. */
  readonly answered: readonly Answered[];
  readonly receipts: readonly Receipt[];
}

export class Asks {
  readonly #asks = new BriefMap<string, Ask>();
  readonly #nothing: Reply;
  #spilledUntil: number;
  #answered: Answered[] = [];
  #answeredBytes = 0;
  /** Only the effects of the last record hold their `replyTo`. */
  #ending: Ask[] = [];

  /**
   * `pausedMs` is the time from the last write until this node got the shard. The node of an asker
   * may have been paused for as long, and repeats its request afterwards. `nothing` is the answer
   * `undefined`.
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

  /** See `EntityRecord`. */
  get spilledUntil(): number {
    return this.#spilledUntil;
  }

  /** Of the answers since the last record. */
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

  /** Nothing has come of the event, or another entity answers it. */
  drop(id: string): void {
    this.#asks.delete(id);
  }

  /** The first answer counts. */
  close(ask: Ask, reply: Reply): void {
    if (ask.answer !== null) return;
    ask.answer = reply.bytes;
    this.#answered.push({ ask, reply });
    this.#answeredBytes += reply.bytes.length;
  }

  /** The asker has the answers, and repeats none of these questions. */
  acknowledge(ids: readonly string[]): void {
    for (const id of ids) {
      const ask = this.#asks.get(id);
      if (ask?.answer && ask.print === null) this.#asks.delete(id);
    }
  }

  /** Whether the next record would be much smaller, since some askers repeat nothing any more. */
  areUntidy(now: number): boolean {
    const old = this.#asks.values().filter(({ answer, until }) => answer !== null && until <= now);
    return bytesOf(old) + old.length * RECEIPT_BYTES > UNTIDY_BYTES;
  }

  /**
   * The questions for a record. A question is answered with `undefined` when nobody holds its
   * `replyTo`. `output` answers those that a finished machine holds. `lentUntil`: a question that
   * others should have answered before this time is given up, even with `once`.
   */
  store(held: Held, now: number, lentUntil: number, output: (() => Reply) | null): StoredAsks {
    const closed: Receipt[] = [];
    const receipts: Receipt[] = [];
    this.#ending = [];
    for (const ask of this.#asks.values()) {
      if (ask.answer === null) this.#settle(ask, held.get(ask.id), output);
      if (!isAnswered(ask)) {
        if (!isAwaited(ask, now, lentUntil)) this.#asks.delete(ask.id);
      } else if (ask.back === null && !isPersistent(ask.id) && ask.until > now) closed.push(ask);
      else {
        this.#asks.delete(ask.id);
        if (isPersistent(ask.id)) receipts.push(ask);
      }
    }
    for (const receipt of overflowOf(closed)) {
      this.#asks.delete(receipt.id);
      this.#spilledUntil = Math.max(this.#spilledUntil, receipt.until);
      receipts.push(receipt);
    }
    const answered = this.#answered;
    this.#answered = [];
    this.#answeredBytes = 0;
    return { asks: this.#asks.values(), spilledUntil: this.#spilledUntil, answered, receipts };
  }

  #settle(ask: Ask, holder: number | undefined, output: (() => Reply) | null): void {
    if (ask.isLent) return;
    if (holder === undefined) this.close(ask, this.#nothing);
    else if (holder === HOLDER.effects) this.#ending.push(ask);
    else if (holder === HOLDER.state && output !== null) this.close(ask, output());
  }

  /**
   * The effects of the last record have run. Returns the questions that they have left unanswered.
   * Their events are stored and no `replyTo` is left, so their askers need not wait for a write.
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

/** The first answer to a `once`, or to another entity, counts however late the machine gives it. */
function isAwaited({ id, until, isLent, back }: Ask, now: number, lentUntil: number): boolean {
  if (back === null && !isPersistent(id)) return until > now;
  return !isLent || until > lentUntil;
}

function bytesOf(asks: readonly Pick<StoredAsk, 'answer'>[]): number {
  return asks.reduce((sum, { answer }) => sum + (answer?.length ?? 0), 0);
}

/** The oldest receipts, without which the rest fits into a record. */
function overflowOf(receipts: readonly Receipt[]): readonly Receipt[] {
  let bytes = bytesOf(receipts);
  let count = 0;
  while (receipts.length - count > MAX_RECEIPTS || bytes > MAX_RECEIPT_BYTES) {
    bytes -= receipts[count]?.answer.length ?? 0;
    count += 1;
  }
  return receipts.slice(0, count);
}
