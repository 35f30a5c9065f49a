import { type Asker, ReplyTo } from '../../../actors/association/reply-to.ts';
import type { StoredQuestion } from '../../record/entity-record.ts';

/** Takes the answers of an entity. */
export interface AnswerHost {
  answer(question: string, value: unknown): void;
  /** False when the question has its answer. */
  lend(replyTo: EntityReplyTo): boolean;
}

/** `event.replyTo` in an entity. A context may hold the object, also across restarts. */
export class EntityReplyTo extends ReplyTo {
  readonly question: StoredQuestion;
  readonly #host: AnswerHost;

  constructor(question: StoredQuestion, host: AnswerHost) {
    super(askerOf(question, host), 0, 0, question.timeoutMs);
    this.question = question;
    this.#host = host;
  }

  /** Another node, or an actor that is no entity, gets a reference to it. */
  override lend(onClosed: () => void): boolean {
    return this.#host.lend(this) && super.lend(onClosed);
  }
}

function askerOf({ id, from }: StoredQuestion, host: AnswerHost): Asker {
  const reply: Asker['reply'] = (_by, _ask, value) => host.answer(id, value);
  return { nodeId: from, reply, fail: ignore, hold: ignore };
}

function ignore(): void {}
