import type { AnyActorLogic } from 'xstate';
import type { ReplyTo } from '../association/reply-to.ts';

/**
 * A server in the style of noex and Erlang's `gen_server`. Its functions handle one message at a
 * time, with the state that the previous call returned. Each may return a promise.
 */
export interface Server<State = unknown, Call = unknown, Cast = unknown> {
  /** Receives the `input` of `spawn`, and returns the initial state. */
  init(input: unknown): State | PromiseLike<State>;
  /** Handles an ask. Returns `[reply, state]`. */
  handleCall(
    message: Call,
    state: State,
  ): readonly [unknown, State] | PromiseLike<readonly [unknown, State]>;
  /** Handles a message that expects no reply. Returns the new state. */
  handleCast(message: Cast, state: State): State | PromiseLike<State>;
  /**
   * Handles the `down` and `restarting` events that monitors send to this actor. Default:
   * `handleCast` gets them.
   */
  handleInfo?(message: unknown, state: State): State | PromiseLike<State>;
  terminate?(reason: string, state: State): unknown;
}

/**
 * A function that is called with each message. Calls may overlap. Its return value, awaited if it
 * is a promise, is the reply to an ask.
 *
 * A function that declares the parameter `replyTo` may return nothing, and reply later with
 * `replyTo.send`. `replyTo` is undefined if the message expects no reply. The parameter is detected
 * by the function's `length`, which is 0 for a wrapper like `(...args) => ...`.
 */
export type Handler = Handling['handle'];

interface Handling {
  /** A method type, so that functions for narrower messages are assignable. */
  handle(message: unknown, replyTo: ReplyTo | undefined): unknown;
}

export type ClassifiedBehavior =
  | { readonly kind: 'logic'; readonly logic: AnyActorLogic }
  | { readonly kind: 'server'; readonly server: Server }
  | { readonly kind: 'handler'; readonly handler: Handler };

/** Classifies a behavior. Returns null if the value is not a behavior. */
export function classifyBehavior(behavior: unknown): ClassifiedBehavior | null {
  if (typeof behavior === 'function') return { kind: 'handler', handler: behavior as Handler };
  if (hasMethods(behavior, 'transition', 'getInitialSnapshot'))
    return { kind: 'logic', logic: behavior as AnyActorLogic };
  if (hasMethods(behavior, 'init', 'handleCall', 'handleCast'))
    return { kind: 'server', server: behavior as Server };
  return null;
}

/** Uses duck typing, because a process may have several copies of another package. */
export function hasMethods(value: unknown, ...names: readonly string[]): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return names.every((name) => typeof Reflect.get(value, name) === 'function');
}
