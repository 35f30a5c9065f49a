import { Deferred } from '../containers/deferred.ts';
import type { Answer, StoredAsk } from '../record/entity-record.ts';
import { AskFailedError } from './failures.ts';

/** A question, from its event until the asker stops to repeat the event. */
export class Ask {
  readonly id: string;
  readonly print: string | null;
  until: number;
  answer: Answer | null = null;
  /** The event has been stored. */
  isRecorded = false;
  /** The last record has the answer. An answer that comes during its write is in the next one. */
  isWritten = false;
  /** The answer has been stored. */
  isStored = false;
  /** Only effects hold `replyTo`. If they run without an answer, the answer is `undefined`. */
  endsWithEffects = false;
  /** An actor outside has got `replyTo`, and may answer. */
  isLent = false;
  /** The `replyTo` that the outside actor has got from this process. */
  lent: { cancel(): void } | null = null;
  #waiting: Deferred<unknown> | null = null;

  constructor(id: string, print: string | null, until: number) {
    this.id = id;
    this.print = print;
    this.until = until;
  }

  /** `pausedMs`: since the record was written. */
  static restored({ id, print, answer, until, isLent }: StoredAsk, pausedMs: number): Ask {
    const ask = new Ask(id, print, until + pausedMs);
    ask.answer = answer;
    ask.isRecorded = true;
    ask.isStored = answer !== null;
    ask.isLent = isLent;
    return ask;
  }

  get isOpen(): boolean {
    return this.answer === null;
  }

  wait(): Promise<unknown> {
    this.#waiting ??= new Deferred();
    return this.#waiting.promise;
  }

  close(answer: Answer): void {
    this.answer = answer;
    this.lent?.cancel();
    this.lent = null;
  }

  /** Settles the promise of `wait` with the answer. */
  tell(): void {
    const { answer } = this;
    if (answer === null) return;
    if ('value' in answer) this.#waiting?.resolve(answer.value);
    else this.#waiting?.reject(failureOf(answer));
    this.#waiting = null;
  }

  fail(reason: unknown): void {
    this.#waiting?.reject(reason);
    this.#waiting = null;
  }
}

/** @throws AskFailedError */
export function readAnswer(answer: Answer): unknown {
  if ('value' in answer) return answer.value;
  throw failureOf(answer);
}

function failureOf({ refused }: { readonly refused: string }): AskFailedError {
  return new AskFailedError('not_storable', 'yes', new Error(refused));
}
