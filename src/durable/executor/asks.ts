/** Questions to an entity: each is run once, however often it is repeated. */

import { BriefMap } from '../containers/brief-map.ts';
import type { Answer, StoredAsk, StoredQuestion } from '../record/entity-record.ts';
import { Ask } from './ask.ts';
import { AskFailedError, MachineThrewError } from './failures.ts';
import type { AnswerHost, EntityReplyTo } from './logic/entity-reply-to.ts';

export interface Question extends StoredQuestion {
  /** A hash of the event, for a question with `once`: another event with its id is refused. */
  readonly print: string | null;
  /** Milliseconds since 1970. The asker does not repeat the question after this time. */
  readonly until: number;
  /** The sender only waits until the event is stored: the event has no `replyTo`. */
  readonly isSent?: boolean;
}

export interface FinalAnswer {
  readonly id: string;
  readonly print: string;
  readonly answer: Answer;
}

/** The parts of a record that may hold a `replyTo`, as bits: several parts may hold the same. */
export const HOLDER = { state: 1, effects: 2, messages: 4 } as const;

/** The holders by the ids of questions: these may still be answered. */
export type Held = Pick<ReadonlyMap<string, number>, 'get'>;

export interface AsksHost {
  /** An answer waits to be stored. */
  touch(): void;
  /** The value as the asker gets it. */
  answerOf(value: unknown): Answer;
}

const NONE: readonly never[] = [];
const NOTHING: Answer = { value: undefined };

/** Ids without a large answer: more of them are worth a write. */
const MAX_OLD = 50;
/** A text of this length is a large answer, and so is every object. */
const LARGE_TEXT = 200;

export class Asks implements AnswerHost {
  readonly #host: AsksHost;
  readonly #asks = new BriefMap<string, Ask>();
  /** Questions whose answers are new in the last record, or still open. */
  #leaving: readonly Ask[] = NONE;

  constructor(host: AsksHost) {
    this.#host = host;
  }

  /**
   * `pausedMs` is the time since the record was written. The node of the asker may have stood still
   * for as long, and repeats the question after its restart.
   */
  restore(stored: readonly StoredAsk[], pausedMs: number): void {
    for (const each of stored) this.#asks.set(each.id, Ask.restored(each, pausedMs));
  }

  /** Whether an outside actor holds a `replyTo` that only this process can take back. */
  get areLent(): boolean {
    return this.#asks.values().some(({ lent }) => lent !== null);
  }

  /** Whether the question runs or has run. A repetition extends the time until it is forgotten. */
  isKnown({ id, until }: Question): boolean {
    const ask = this.#asks.get(id);
    if (ask) ask.until = Math.max(ask.until, until);
    return ask !== undefined;
  }

  isRecorded(id: string): boolean {
    return this.#asks.get(id)?.isRecorded ?? false;
  }

  begin({ id, print, until }: Question): void {
    this.#asks.set(id, new Ask(id, print, until));
  }

  /** The event has changed nothing: the question may run again. */
  drop(id: string): void {
    this.#asks.delete(id);
  }

  /** False for another event with the id of one that ran with `once`. */
  fits({ id, print }: Question): boolean {
    const ask = this.#asks.get(id);
    return ask === undefined || ask.print === print;
  }

  /** The stored answer; null while it is open or not stored. */
  stored(id: string): Answer | null {
    const ask = this.#asks.get(id);
    return ask?.isStored ? ask.answer : null;
  }

  /** Resolves with the answer once it is stored. */
  wait(id: string): Promise<unknown> {
    return this.#asks.get(id)?.wait() ?? Promise.reject(new Error(`no question '${id}'`));
  }

  /** The first answer counts. */
  answer(id: string, value: unknown): void {
    const ask = this.#asks.get(id);
    if (ask?.isOpen) this.#close(ask, this.#host.answerOf(value));
  }

  /** Another entity should have answered, and has refused the event. */
  refuse(id: string, refused: string): void {
    const ask = this.#asks.get(id);
    if (ask?.isOpen) this.#close(ask, { refused });
  }

  #close(ask: Ask, answer: Answer): void {
    ask.close(answer);
    this.#host.touch();
  }

  lend(replyTo: EntityReplyTo): boolean {
    const ask = this.#asks.get(replyTo.question.id);
    if (!ask?.isOpen) return false;
    ask.isLent = true;
    ask.lent = replyTo;
    return true;
  }

  /** The asker has the answer, and does not repeat the question. */
  acknowledge(ids: readonly string[]): void {
    for (const id of ids) {
      const ask = this.#asks.get(id);
      if (ask?.isStored) this.#asks.delete(id);
      // The next record still has the answer, and the record after that does not.
      else if (ask && !ask.isOpen) ask.until = 0;
    }
  }

  /** Whether the next record would be much smaller, since some askers repeat nothing any more. */
  areOld(now: number): boolean {
    let old = 0;
    for (const { isStored, until, answer } of this.#asks.values()) {
      if (!isStored || until > now) continue;
      old += 1;
      if (old > MAX_OLD || isLarge(answer)) return true;
    }
    return false;
  }

  /** Answers that no record can hold fail their own questions only. */
  check(faultOf: (answer: Answer) => string | null): void {
    for (const ask of this.#asks.values()) {
      if (ask.answer === null || ask.isStored) continue;
      const refused = faultOf(ask.answer);
      if (refused !== null) ask.answer = { refused };
    }
  }

  /**
   * The questions for a record. A question is answered with `undefined` when the record does not
   * hold its `replyTo`. `output` answers the open questions of a finished machine.
   */
  store(held: Held, now: number, output: Answer | null): readonly StoredAsk[] {
    const stored: StoredAsk[] = [];
    const leaving: Ask[] = [];
    for (const ask of this.#asks.values()) {
      if (ask.isOpen) settle(ask, held, output);
      const { id, print, answer, until, isLent, isStored } = ask;
      ask.isWritten = answer !== null;
      // The store has the answers of questions with `once` for longer, in a table of its own.
      if (isStored && (until <= now || print !== null)) this.#asks.delete(id);
      else stored.push({ id, print, answer, until, isLent });
      if (!isStored) leaving.push(ask);
    }
    this.#leaving = leaving;
    return stored;
  }

  /** Answers with `once` that the last record makes final. */
  get final(): readonly FinalAnswer[] {
    const final: FinalAnswer[] = [];
    for (const { id, print, answer } of this.#leaving) {
      if (print !== null && answer !== null) final.push({ id, print, answer });
    }
    return final;
  }

  /** The last record is stored: its answers may leave. */
  release(): void {
    for (const ask of this.#leaving) {
      ask.isRecorded = true;
      ask.isStored = ask.isWritten;
      if (ask.isStored) ask.tell();
    }
  }

  /** The effects of the last record have run. Returns whether questions are open. */
  effectsRan(): boolean {
    let areOpen = false;
    for (const ask of this.#leaving) {
      if (!ask.isOpen) continue;
      if (ask.endsWithEffects && !ask.isLent) {
        // The event is stored, and no `replyTo` is left. The next record has this answer, too.
        ask.answer = NOTHING;
        ask.tell();
      } else areOpen = true;
    }
    this.#leaving = NONE;
    return areOpen;
  }

  /**
   * Ends the wait for questions whose askers have given up. Returns when the next question expires;
   * null while no question is open.
   */
  expire(now: number): number | null {
    let next = Number.POSITIVE_INFINITY;
    for (const ask of this.#asks.values()) {
      if (!ask.isOpen) continue;
      if (ask.until > now) next = Math.min(next, ask.until);
      else this.#expire(ask);
    }
    return next === Number.POSITIVE_INFINITY ? null : next;
  }

  #expire(ask: Ask): void {
    ask.fail(new AskFailedError('timeout', 'yes', undefined));
    ask.lent?.cancel();
    ask.lent = null;
    // The first answer of a question with `once` counts, however late it comes.
    if (ask.print === null) this.#asks.delete(ask.id);
  }

  fail(reason: unknown): void {
    // The entity has halted at its last record, which has the events of these questions.
    const hasHalted = reason instanceof MachineThrewError && reason.question === null;
    for (const ask of this.#asks.values()) {
      const isStored = hasHalted && ask.isRecorded;
      ask.fail(isStored ? new AskFailedError('halted', 'yes', reason.cause) : reason);
    }
  }
}

function settle(ask: Ask, held: Held, output: Answer | null): void {
  const holder = ask.isLent ? HOLDER.messages : held.get(ask.id);
  ask.endsWithEffects = holder === HOLDER.effects;
  if (holder === undefined) ask.close(NOTHING);
  else if (holder === HOLDER.state && output !== null) ask.close(output);
}

function isLarge(answer: Answer | null): boolean {
  if (answer === null || 'refused' in answer) return false;
  const { value } = answer;
  return typeof value === 'string' ? value.length >= LARGE_TEXT : Object(value) === value;
}
