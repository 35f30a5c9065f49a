import { InvalidArgumentError } from '../../errors/actors.ts';
import { preview } from '../../errors.ts';
import { isTarget, sendTo } from '../../xstate/systems.ts';
import { ActorRefBase } from '../association/actor-ref-base.ts';
import type { ReplyTo } from '../association/reply-to.ts';

interface Args<TContext, TEvent> {
  readonly context: TContext;
  readonly event: TEvent;
}

/** The reply type that the events declare; `unknown` if an event declares none. */
type ReplyFor<TEvent> = [Expected<TEvent>] extends [never] ? unknown : Expected<TEvent>;

type Expected<TEvent> = TEvent extends { readonly replyTo?: infer TReplyTo }
  ? NonNullable<TReplyTo> extends ReplyTo<infer TReply>
    ? TReply
    : unknown
  : never;

/**
 * Creates an action for `setup` that replies to the ask that carried the event, even if another
 * actor forwarded it. `replyTo` may also be a reference to an actor or an entity, which receives
 * the reply as a message. The action does nothing for an event without `replyTo`.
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
    // A sender may put any value in `replyTo`. In an ask forwarded by a peer, it is a reference.
    if (replyTo instanceof ActorRefBase && isTarget(replyTo)) {
      sendTo(replyTo, answer({ context, event }));
    }
  };
  return Object.defineProperty(action, ANSWER, { value: answer });
}

type Answering = { answer(args: Args<unknown, unknown>): unknown }['answer'];

/** A registered symbol, since a machine may come with a second copy of this package. */
const ANSWER = Symbol.for('chartmesh.reply');

/** Returns the function behind a `reply` action. Entities store its result with their state. */
export function answerOf(action: object): Answering | undefined {
  return Reflect.get(action, ANSWER);
}
