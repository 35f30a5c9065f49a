/**
 * Publishes the states of local actors to observers. At most one unconfirmed state is in flight to
 * each observer. When the observer confirms it, it is sent the latest state, and intermediate
 * states are skipped.
 */
import { NotSerializableError, OverloadedError } from '../../errors/actors.ts';
import { oncePerTurn, pauseBefore } from '../../support/planned.ts';
import { type EndReason, isActorNumber, type LocalActor } from '../association/actor-table.ts';
import type { Association } from '../association/association.ts';
import { ThrownText } from '../association/message-writing.ts';
import {
  type AskHandlers,
  NodePart,
  type PartHost,
  type SendHandlers,
  type SystemPart,
} from '../association/system.ts';

/** The delay before retrying a message that found the outbox full, which can last for seconds. */
export const RETRY_MS = 100;

/** The reason why a subscription has ended, so that no further state will be sent. */
export type ObservedEnd = readonly [reason: EndReason | 'not_serializable', error?: unknown];

interface Observer {
  readonly association: Association;
  readonly token: number;
  readonly observed: ObservedActor;
  /** Whether the observer has confirmed the last state. */
  isReady: boolean;
  /** Whether the actor has a newer state than the observer has been sent. */
  isDue: boolean;
  /** The stamp in the observer's confirmation. Undefined while a state is unconfirmed. */
  has?: number | undefined;
}

interface ObservedActor {
  readonly number: number;
  readonly localActor: LocalActor;
  readonly observers: Set<Observer>;
  readonly unobserve: () => void;
  end: ObservedEnd | null;
}

interface StatePublisherHost extends Pick<PartHost, 'table' | 'ports' | 'limits'> {
  /** Calls a function that writes a state. Child actors in the state arrive as references. */
  readonly exposedActors: { writeState(write: () => void): void };
}

export class StatePublisher extends NodePart<StatePublisherHost> implements SystemPart {
  /** Running actors, by number. */
  readonly #observedActors = new Map<number, ObservedActor>();
  /** The observers by node, and by the token that each has chosen. */
  readonly #observers = new Map<Association, Map<unknown, Observer>>();
  /** Actors with a state to send at the end of the tick. */
  readonly #due = new Set<ObservedActor>();
  /**
   * Schedules the sending for the end of the tick, so that only the last state of that tick is
   * sent.
   */
  readonly #planStates = oncePerTurn(this.node.ports.clock, () => this.#sendToAll());
  readonly #retry = pauseBefore(() => this.#sendToAll(), this.node.ports.clock, RETRY_MS);

  readonly asks = {
    snapshot: ([number], replyTo) => {
      const localActor = isActorNumber(number) ? this.node.table.get(number) : undefined;
      if (localActor === undefined) return replyTo.fail('no_actor', 'no');
      const present = localActor.snapshot();
      if (present === null) replyTo.fail('busy', 'no');
      else this.node.exposedActors.writeState(() => replyTo.send(present.state));
    },
    observe: ([token, number], replyTo, from) => {
      const known = this.#observers.get(from) ?? new Map<unknown, Observer>();
      if (typeof token !== 'number' || known.has(token)) return replyTo.fail('failed', 'no');
      const observed = this.#observe(number);
      if (observed === null) return replyTo.fail('no_actor', 'no');
      if (known.size >= this.node.limits.maxObservers) {
        this.#release(observed);
        return replyTo.fail('busy', 'no');
      }
      const observer = { association: from, token, observed, isReady: true, isDue: true };
      this.#observers.set(from, known.set(token, observer));
      observed.observers.add(observer);
      replyTo.send(true);
      this.#plan(observed);
    },
  } satisfies AskHandlers;

  readonly sends = {
    'observe.more': ([token, has], from) => {
      const observer = this.#observers.get(from)?.get(token);
      if (observer === undefined) return;
      observer.isReady = true;
      observer.has = typeof has === 'number' ? has : undefined;
      if (observer.isDue) this.#plan(observer.observed);
    },
    'observe.end': ([token], from) => {
      const observer = this.#observers.get(from)?.get(token);
      if (observer) this.#drop(observer);
    },
  } satisfies SendHandlers;

  /** Ends the subscriptions to an actor. The observers get its last state first. */
  ended(number: number, reason: EndReason, error?: unknown): void {
    const observed = this.#observedActors.get(number);
    if (observed === undefined) return;
    this.#observedActors.delete(number);
    // Unsubscribe, since an exposed actor keeps running after it is concealed.
    observed.unobserve();
    observed.end = [reason, error];
    this.#plan(observed);
  }

  /** Resends the states. If a state or its confirmation was lost, both nodes would wait forever. */
  resync(association: Association): void {
    for (const observer of this.#observers.get(association)?.values() ?? []) {
      observer.isReady = true;
      observer.isDue = true;
      observer.has = undefined;
      this.#plan(observer.observed);
    }
  }

  lost(association: Association): void {
    for (const observer of [...(this.#observers.get(association)?.values() ?? [])])
      this.#drop(observer);
  }

  stopped(): void {
    this.#retry.stop();
    for (const association of [...this.#observers.keys()]) this.lost(association);
  }

  // ---- who observes what -----------------------------------------------------------------------

  #observe(number: unknown): ObservedActor | null {
    const localActor = isActorNumber(number) && this.node.table.get(number);
    if (!localActor) return null;
    const known = this.#observedActors.get(number);
    if (known) return known;
    const changed = () => {
      for (const observer of observed.observers) observer.isDue = true;
      this.#plan(observed);
    };
    const observed: ObservedActor = {
      number,
      localActor,
      observers: new Set(),
      end: null,
      unobserve: localActor.observe?.(changed) ?? (() => {}),
    };
    this.#observedActors.set(number, observed);
    return observed;
  }

  #drop(observer: Observer): void {
    const { association, token, observed } = observer;
    const known = this.#observers.get(association);
    if (known?.delete(token) && known.size === 0) this.#observers.delete(association);
    observed.observers.delete(observer);
    this.#release(observed);
  }

  /** Stops observing an actor once its last observer is gone. */
  #release(observed: ObservedActor): void {
    if (observed.observers.size > 0) return;
    this.#due.delete(observed);
    if (this.#observedActors.get(observed.number) !== observed) return;
    this.#observedActors.delete(observed.number);
    observed.unobserve();
  }

  // ---- sending ----------------------------------------------------------------------------------

  #plan(observed: ObservedActor): void {
    this.#due.add(observed);
    this.#planStates();
  }

  #sendToAll(): void {
    const observedActors = [...this.#due];
    this.#due.clear();
    for (const observed of observedActors) {
      for (const observer of [...observed.observers]) {
        if (this.#sendUpdates(observer)) continue;
        this.#due.add(observed);
        this.#retry.plan();
      }
    }
  }

  /**
   * Sends the actor's new state, and the report of its end, if either is pending. Returns false if
   * the outbox is full.
   */
  #sendUpdates(observer: Observer): boolean {
    const { end } = observer.observed;
    try {
      // The last state does not wait for a confirmation, as no other state follows.
      if (observer.isDue && (observer.isReady || end)) this.#sendState(observer);
      if (end) this.#sendEnd(observer, end);
      return true;
    } catch (error) {
      if (!(error instanceof OverloadedError)) throw error;
      return false;
    }
  }

  #sendState(observer: Observer): void {
    const present = observer.observed.localActor.snapshot(observer.has);
    // The actor is being restarted. The restart will be reported as a change.
    if (present === null) return;
    try {
      const { association, token } = observer;
      this.node.exposedActors.writeState(() =>
        association.sendToSystem(['observed', token, present.state]),
      );
      observer.isReady = false;
      observer.isDue = false;
      observer.has = undefined;
    } catch (error) {
      if (error instanceof OverloadedError) throw error;
      this.#sendEnd(observer, ['not_serializable', withinState(error)]);
    }
  }

  /** Removes the observer, so that the end is sent once. */
  #sendEnd(observer: Observer, [reason, error]: ObservedEnd): void {
    const { association, token, observed } = observer;
    if (!observed.observers.has(observer)) return;
    try {
      association.sendToSystem(['observed.end', token, reason, error]);
    } catch (problem) {
      if (problem instanceof OverloadedError) throw problem;
      association.sendToSystem(['observed.end', token, reason, new ThrownText(error)]);
    }
    this.#drop(observer);
  }
}

/** Makes the error's path relative to the state, instead of the message that carries it. */
function withinState(error: unknown): unknown {
  if (!(error instanceof NotSerializableError)) return error;
  return new NotSerializableError(error.path.replace(/^\[2\]\.?/, ''), error.reason);
}
