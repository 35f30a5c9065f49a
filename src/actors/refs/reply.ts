import { InvalidArgumentError } from '../../errors/actors.ts';
import { preview } from '../../errors.ts';
import { fieldsOf } from '../../fields.ts';
import { isTarget, sendTo } from '../../xstate/systems.ts';
import { ActorRefBase } from '../association/actor-ref-base.ts';
import type { ReplyTo } from '../association/reply-to.ts';

interface Args<TContext, TEvent> {
  readonly context: TContext;
  readonly event: TEvent;
}

/**
 * A function that returns `TReply`. As a conditional type it is resolved after `TReply` has been
 * inferred elsewhere, so that literal types in the function's result are not widened.
 */
type Returning<TArgs, TReply> = [TReply] extends [infer T] ? (args: TArgs) => T : never;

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
): (args: Args<TContext, TEvent>) => void;
/**
 * Creates an action that replies to an earlier ask, whose `replyTo` the machine has kept. Unlike
 * with `sendTo`, the reply need not be an event. The action does nothing if `to` returns no target.
 *
 * @example
 * ```ts
 * import { type ReplyTo, reply } from 'chartmesh';
 * import { assign, setup } from 'xstate';
 *
 * export const auction = setup({
 *   types: {
 *     context: {} as { cents: number; seller?: ReplyTo<number> | undefined },
 *     events: {} as { type: 'sell'; replyTo?: ReplyTo<number> } | { type: 'close' },
 *   },
 * }).createMachine({
 *   context: { cents: 500 },
 *   on: {
 *     sell: { actions: assign({ seller: ({ event }) => event.replyTo }) },
 *     close: {
 *       actions: reply(
 *         ({ context }) => context.seller,
 *         ({ context }) => context.cents,
 *       ),
 *     },
 *   },
 * });
 * ```
 *
 * @throws InvalidArgumentError
 */
export function reply<TContext, TEvent extends { readonly type: string }, TReply>(
  to: (args: Args<TContext, TEvent>) => ReplyTo<TReply> | null | undefined,
  answer: Returning<Args<TContext, TEvent>, TReply>,
): (args: Args<TContext, TEvent>) => void;
export function reply(first: Answering, second?: Answering): Answering {
  // `answers.map(reply)` passes an index as the second argument.
  const [to, answer] = typeof second === 'function' ? [first, second] : [askerOf, first];
  if (typeof first !== 'function') {
    const text = `reply() takes a function, as in reply(() => 5), got ${preview(first)}`;
    throw new InvalidArgumentError(text, 'answer');
  }
  const action: Answering = ({ context, event }) => {
    const replyTo = to({ context, event });
    // A sender may put any value in `replyTo`. In an ask forwarded by a peer, it is a reference.
    if (replyTo instanceof ActorRefBase && isTarget(replyTo)) {
      sendTo(replyTo, answer({ context, event }));
    }
  };
  return Object.defineProperties(action, { [ANSWER]: { value: answer }, [TO]: { value: to } });
}

const askerOf: Answering = ({ event }) => fieldsOf(event).replyTo;

type Answering = { answer(args: Args<unknown, unknown>): unknown }['answer'];

/** Registered symbols, since a machine may come with a second copy of this package. */
const ANSWER = Symbol.for('chartmesh.reply');
const TO = Symbol.for('chartmesh.reply.to');

/** Returns the function behind a `reply` action. Entities store its result with their state. */
export function answerOf(action: object): Answering | undefined {
  return Reflect.get(action, ANSWER);
}

/** Returns the target of a `reply` action. */
export function targetOf(action: object, args: Args<unknown, unknown>): unknown {
  const to: Answering = Reflect.get(action, TO) ?? askerOf;
  return to(args);
}

/** Computes a `reply` now, and returns a function that sends it. Null for any other action. */
export function replyOf(
  action: object,
  args: Args<unknown, unknown>,
  keep = (value: unknown) => value,
): (() => void) | null {
  const answer = answerOf(action);
  const target = answer && targetOf(action, args);
  if (!answer || !(target instanceof ActorRefBase) || !isTarget(target)) return null;
  const value = keep(answer(args));
  return () => sendTo(target, value);
}
