import { type Asker, ReplyTo } from '../../../actors/association/reply-to.ts';
import type { StoredQuestion } from '../../record/entity-record.ts';

/** Receives the replies that are sent to an entity's `replyTo` objects. */
export interface AnswerHost {
  /**
   * Receives a reply. `isLent` is true if the `replyTo` had been passed to an actor outside the
   * entity, so that the reply may come from that actor.
   */
  answer(question: StoredQuestion, value: unknown, isLent: boolean): void;
  /**
   * Records that the `replyTo` is passed to an actor outside the entity, which may reply through
   * it. Returns false if the request already has a reply.
   */
  lend(replyTo: EntityReplyTo): boolean;
}

/**
 * The object that an entity's machine gets as `event.replyTo`. The machine may keep it in its
 * context, where it survives restarts.
 */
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

  /** Called when the reference is handed to an actor that is not an entity. */
  override lend(onClosed: () => void): boolean {
    if (this.isDone || !this.#host.lend(this)) return false;
    this.#isLent = true;
    return super.lend(onClosed);
  }
}

function ignore(): void {}
