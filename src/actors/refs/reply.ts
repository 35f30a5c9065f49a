import { InvalidArgumentError } from '../../errors/actors.ts';
import { preview } from '../../errors.ts';
import { isTarget, sendTo } from '../../xstate/systems.ts';
import { ActorRefBase } from '../association/actor-ref-base.ts';
import type { ReplyTo } from '../association/reply-to.ts';

interface Args<TContext, TEvent> {
  readonly context: TContext;
  readonly event: TEvent;
}

/** The type of the answer that the events declare; `unknown` if an event declares none. */
type ReplyFor<TEvent> = [Expected<TEvent>] extends [never] ? unknown : Expected<TEvent>;

type Expected<TEvent> = TEvent extends { readonly replyTo?: infer TReplyTo }
  ? NonNullable<TReplyTo> extends ReplyTo<infer TReply>
    ? TReply
    : unknown
  : never;

/**
 * Makes an action for `setup` that answers the ask behind an event. The event may have been passed
 * on by another actor. `replyTo` may also be a reference to an actor or an entity, which gets the
 * answer as a message. The action does nothing for an event without `replyTo`.
 *
 * @throws InvalidArgumentError
 */
export function reply<TContext, TEvent extends { readonly type: string }>(
  answer: (args: Args<TContext, TEvent>) => ReplyFor<TEvent>,
): (args: Args<TContext, TEvent>) => void {
  if (typeof answer !== 'function') {
    const text = `reply takes a function, as in reply(() => 5), got ${preview(answer)}`;
    throw new InvalidArgumentError(text, 'answer');
  }
  const action = ({ context, event }: Args<TContext, TEvent>): void => {
    if (!('replyTo' in event)) return;
    const { replyTo } = event;
    // A sender may put any value into `replyTo`. An ask passed on by a peer has a reference.
    if (replyTo instanceof ActorRefBase && isTarget(replyTo)) {
      sendTo(replyTo, answer({ context, event }));
    }
  };
  answers.set(action, answer);
  return action;
}

type Answering = { answer(args: Args<unknown, unknown>): unknown }['answer'];

const answers = new WeakMap<object, Answering>();

/** The function behind an action of `reply`. Entities store its answer with their state. */
export function answerOf(action: object): Answering | undefined {
  return answers.get(action);
}
