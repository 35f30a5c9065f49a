/// <reference lib="esnext.disposable" preserve="true" />
/** Calls the handlers of monitors. */

import type { Actors } from '../actors/actors.ts';
import type { Down, DownReason, Restarting } from '../actors/monitoring/down.ts';
import { Ref } from '../actors/refs/ref.ts';
import { guarded } from './reports/callbacks.ts';

/** Sent to an actor that monitors another actor, when the monitored actor has ended. */
export interface DownEvent<TRef = Ref> extends Down<TRef> {
  readonly type: 'down';
}

/** Sent to a monitoring actor when the monitored actor is about to be started again. */
export interface RestartingEvent extends Restarting {
  readonly type: 'restarting';
}

/**
 * A function, an actor of this process, or a reference. When too many messages wait for the node of
 * a reference, the event is sent later, possibly after newer messages.
 */
type Handler<TNotice, TEvent> = ((notice: TNotice) => unknown) | { send(event: TEvent): void };

export type DownHandler<TRef = Ref> = Handler<Down<TRef>, DownEvent<TRef>>;
export type RestartingHandler = Handler<Restarting, RestartingEvent>;

export interface Monitor<TRef = Ref> {
  readonly ref: TRef;
  /** Stops the monitor. The handler is not called again, even for an event already in flight. */
  stop(): void;
  /** Calls `stop` at the end of the block that declares this object with `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

export function downOf<TRef>(ref: TRef, reason: DownReason, detail: unknown): Down<TRef> {
  if (detail === undefined) return { ref, reason };
  return reason === 'normal' ? { ref, reason, output: detail } : { ref, reason, error: detail };
}

/**
 * Wraps a monitor's handler in a function. If the handler is an actor, the function sends it the
 * notification as an event of type `type`. Errors of the handler go to `failed`.
 *
 * @throws TypeError when the handler is neither a function nor an actor
 */
export function wrapHandler<TNotice extends object, TType extends string>(
  actors: Pick<Actors, 'notify'>,
  failed: (error: unknown) => void,
  type: TType,
  handler: Handler<TNotice, TNotice & { readonly type: TType }>,
): (notice: TNotice) => void {
  if (typeof handler === 'function') return guarded(handler, failed);
  if (typeof handler?.send !== 'function') {
    throw new TypeError('the handler must be a function or an actor');
  }
  return guarded((notice) => {
    const event = { ...notice, type };
    if (!(handler instanceof Ref)) return handler.send(event);
    const plain = Object.entries(event).filter(([key]) => key !== 'error' && key !== 'output');
    actors.notify(handler, event, Object.fromEntries(plain));
  }, failed);
}
