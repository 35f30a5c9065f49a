import { type Asker, ReplyTo } from '../../../actors/association/reply-to.ts';
import type { StoredQuestion } from '../../record/entity-record.ts';

/** Takes the answers of an entity. */
export interface AnswerHost {
  /** `isLent`: the answer may come from an actor outside. */
  answer(question: StoredQuestion, value: unknown, isLent: boolean): void;
  /** False when the question has its answer. */
  lend(replyTo: EntityReplyTo): boolean;
}

/** `event.replyTo` in an entity. A context may hold the object, also across restarts. */
export class EntityReplyTo extends ReplyTo {
  readonly question: StoredQuestion;
  readonly #host: AnswerHost;
  #isLent = false;

  constructor(question: StoredQuestion, host: AnswerHost) {
    const reply: Asker['reply'] = (_by, _ask, value) => host.answer(question, value, this.#isLent);
    super({ nodeId: question.from, reply, fail: ignore, hold: ignore }, 0, 0, question.timeoutMs);
    this.question = question;
    this.#host = host;
  }

  /** An actor that is no entity gets a reference to it. */
  override lend(onClosed: () => void): boolean {
    if (this.isDone || !this.#host.lend(this)) return false;
    this.#isLent = true;
    return super.lend(onClosed);
  }
}

function ignore(): void {}
