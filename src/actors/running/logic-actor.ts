import type { AnyActorRef, EventObject, StateValue } from 'xstate';
import { failed } from '../../inventory/tap.ts';
import { runContained } from '../../system/no-context.ts';
import { STOP_EVENT } from '../../xstate/logic.ts';
import type { ActorHost, ActorState, EndReason, LocalActor } from '../association/actor-table.ts';
import type { ReplyTo, Sender } from '../association/reply-to.ts';
import { SNAPSHOT_FIELDS } from '../refs/matches.ts';
import { actsOn, droppedEvent, hasPendingWork, isEvent } from './actor-facts.ts';

export class LogicActor implements LocalActor {
  protected readonly actor: AnyActorRef;
  readonly #host: ActorHost;
  /** The pending asks. Created on first use, since most actors reply synchronously. */
  #unanswered: Set<ReplyTo> | null = null;
  /** The error that was passed to `stop`. */
  #fatal: unknown;
  #isOver = false;
  /** The error that has ended the actor. */
  #thrown: { readonly error: unknown } | null = null;
  /** The event that the machine is handling, for the report of an exception. */
  #event: unknown;
  #isSent = false;

  constructor(actor: AnyActorRef, host: ActorHost) {
    this.actor = actor;
    this.#host = host;
  }

  /** Returns false when the actor has ended already. */
  start(): boolean {
    try {
      // This object is itself the observer, because a separate observer with two closures takes 17
      // MB per 100,000 actors.
      this.actor.subscribe(this);
      this.actor.start();
    } catch (error) {
      // XState reports errors to observers, but throws when the initial state is missing.
      this.end('error', error);
    }
    return !this.#isOver;
  }

  /** Called by XState. */
  complete(): void {
    const { status, output } = this.actor.getSnapshot();
    if (status === 'done') this.end('normal', output);
    else this.end('stopped');
  }

  /** Called by XState, which leaves the children of a failed actor running. */
  error(error: unknown): void {
    failed(this.actor);
    const { children = {} } = this.actor.getSnapshot();
    for (const child of Object.values<AnyActorRef | undefined>(children)) {
      child?.send({ type: STOP_EVENT });
    }
    this.end('error', error);
  }

  receive(event: unknown, from: Sender): void {
    if (!isEvent(event)) return this.#host.deadLetter('not_an_event', event, from);
    this.#deliver(event, true);
    if (this.#thrown) this.#host.deadLetter('threw', event, from, this.#thrown.error);
  }

  receiveAsk(message: unknown, replyTo: ReplyTo): void {
    if (!isEvent(message)) return replyTo.fail('not_an_event', 'no');
    const event = withReplyTo(message, replyTo);
    const before: unknown = this.actor.getSnapshot();
    this.#deliver(event, false);
    if (replyTo.isDone) return;
    if (this.#thrown) return replyTo.fail('failed', 'yes', this.#thrown.error);
    if (this.#isOver) return replyTo.fail('stopped', 'yes');
    const dropped = droppedEvent(this.actor, before, event, actsOn);
    if (dropped) return replyTo.fail('no_transition', 'no', dropped);
    this.#unanswered ??= new Set();
    const unanswered = this.#unanswered.add(replyTo);
    replyTo.hold(() => unanswered.delete(replyTo));
  }

  #deliver(event: EventObject, isSent: boolean): void {
    this.#event = event;
    this.#isSent = isSent;
    try {
      this.actor.send(event);
    } finally {
      this.#event = undefined;
      this.#isSent = false;
    }
  }

  snapshot(): ActorState {
    return { state: stateOf(this.actor.getSnapshot()) };
  }

  observe(changed: () => void): () => void {
    let last: unknown = this.actor.getSnapshot();
    const subscription = this.actor.subscribe({
      next: (snapshot: unknown) => {
        // XState repeats the old snapshot when an event changes nothing.
        if (snapshot === last) return;
        last = snapshot;
        changed();
      },
      // XState expects every observer to handle errors. `end` reports the end.
      error: () => {},
    });
    return () => subscription.unsubscribe();
  }

  isWaiting(): boolean {
    return !this.#isOver && hasPendingWork(this.actor);
  }

  stop(error?: unknown): void {
    this.#fatal = error;
    runContained(() => this.actor.stop());
    this.end('stopped');
  }

  /** Does nothing on a second call. */
  end(ended: EndReason, detail?: unknown): void {
    if (this.#isOver) return;
    this.#isOver = true;
    if (ended === 'error') this.#thrown = { error: detail };
    const [reason, last]: [EndReason, unknown] =
      this.#fatal === undefined ? [ended, detail] : ['error', this.#fatal];
    const error = reason === 'error' ? last : undefined;
    for (const replyTo of [...(this.#unanswered ?? [])]) replyTo.fail('stopped', 'yes', error);
    const message = this.#event;
    if (ended === 'error')
      this.#host.logException?.({ error: detail, message, isSent: this.#isSent });
    this.#host.ended(reason, last, message);
  }
}

/** Sets `replyTo` in place, since every message is a copy. Copies an event that a schema froze. */
function withReplyTo<T extends object>(event: T & { replyTo?: unknown }, replyTo: ReplyTo): T {
  try {
    // Trying is faster than checking `Object.isExtensible` first.
    event.replyTo = replyTo;
    return event;
  } catch {
    return Object.assign(Object.create(Object.getPrototypeOf(event)), { ...event, replyTo });
  }
}

/** The part of an XState snapshot that is sent to other nodes. It excludes child actors. */
export interface LogicSnapshot<TContext = unknown> {
  readonly status: 'active' | 'done' | 'error' | 'stopped';
  /** The current states of a machine. */
  readonly value?: unknown;
  readonly context?: TContext;
  readonly output?: unknown;
  readonly error?: unknown;
  /** As in XState. The method is not enumerable, so a copy of the snapshot lacks it. */
  matches(state: StateValue): boolean;
}

/** The fields of a snapshot that are sent to observers, without the undefined ones. */
function stateOf(snapshot: object): Readonly<Record<string, unknown>> {
  const state: Record<string, unknown> = {};
  for (const field of SNAPSHOT_FIELDS) {
    const value: unknown = Reflect.get(snapshot, field);
    if (value !== undefined) state[field] = value;
  }
  return state;
}
