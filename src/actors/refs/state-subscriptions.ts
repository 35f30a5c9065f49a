/** Subscriptions of this node to the states of actors on any node. */
import { AskError } from '../../errors/actors.ts';
import type { Clock } from '../../ports.ts';
import { type Pause, pauseBefore } from '../../support/planned.ts';
import { SYSTEM_ACTOR } from '../../wire/data.ts';
import type { AskOptions, Association } from '../association/association.ts';
import { isSent, RetryQueue } from '../association/retry-queue.ts';
import type { SendHandlers, SystemPart } from '../association/system.ts';
import type { SystemAsk } from '../association/system-messages.ts';
import { FailurePacer } from './failure-pacer.ts';
import { withMatchesIfLogic } from './matches.ts';
import type { Sink } from './observe.ts';
import { RETRY_MS } from './state-publisher.ts';

export interface StateSink extends Sink<unknown> {
  /** The stamp of the state that the sink has, if it accepts patches of that state. */
  readonly has?: number;
}

interface StateSubscription {
  /** Names the subscription on both nodes. */
  readonly token: number;
  readonly association: Association;
  readonly number: number;
  readonly sink: StateSink;
  /** Whether the peer has confirmed the subscription, or has sent a state. */
  isGranted: boolean;
}

export class StateSubscriptions implements SystemPart {
  readonly #isLeaving: () => boolean;
  readonly #subscriptions = new Map<unknown, StateSubscription>();
  #lastToken = 0;
  /** Queues `observe.end` while an outbox is full, or the peer would keep the subscription. */
  readonly #retryQueue: RetryQueue;
  /** Subscriptions that the peer may not know, because resubscribing in a resync has failed. */
  readonly #unconfirmed = new Set<StateSubscription>();
  /** Subscriptions that wait for room in an outbox to request the next state. */
  readonly #unrequested = new Set<StateSubscription>();
  readonly #retry: Pause;
  readonly #pacer: FailurePacer;

  /** `isLeaving` returns whether this node is stopping, in which case a lost node is no error. */
  constructor(clock: Clock, isLeaving: () => boolean) {
    this.#isLeaving = isLeaving;
    this.#retryQueue = new RetryQueue(clock);
    this.#pacer = new FailurePacer(clock);
    this.#retry = pauseBefore(() => this.#repeat(), clock, RETRY_MS);
  }

  /** Returns a function to end the subscription. After the end, `sink` gets nothing. */
  subscribe(association: Association, number: number, sink: StateSink): () => void {
    this.#lastToken += 1;
    const token = this.#lastToken;
    const subscription = { token, association, number, sink, isGranted: false };
    this.#subscriptions.set(token, subscription);
    const paced = this.#pacer.attempt(`${association.uid}/${number}`);
    this.#ask(subscription).catch((error: unknown) => {
      if (subscription.isGranted || !this.#subscriptions.has(token)) return;
      // A node that is only paused still counts as up, so ask again. If it never answers, it is
      // declared lost, which fails the subscription.
      if (error instanceof AskError && error.reason === 'timeout') this.#askAgain(subscription);
      else paced(() => this.#fail(subscription, error));
    });
    return () => {
      if (this.#subscriptions.delete(token))
        this.#retryQueue.sendToSystem(association, ['observe.end', token]);
    };
  }

  readonly sends = {
    observed: ([token, state], from) => {
      if (typeof token !== 'number') return;
      const subscription = this.#find(token, from);
      if (subscription === undefined) return this.#refuseUnknown(token, from);
      subscription.isGranted = true;
      subscription.sink.next(withMatchesIfLogic(state));
      this.#requestNext(subscription);
    },
    'observed.end': ([token, reason, cause], from) => {
      const subscription = this.#find(token, from);
      if (subscription === undefined) return;
      if (reason === 'normal' || reason === 'stopped') return this.#complete(subscription);
      const why = reason === 'not_serializable' ? reason : 'failed';
      this.#fail(subscription, from.failure(why, 'yes', subscription.number, cause));
    },
  } satisfies SendHandlers;

  /** Resubscribes, since a subscription or the report of an actor's end may have been lost. */
  resync(association: Association): void {
    for (const subscription of this.#at(association)) this.#askAgain(subscription);
  }

  needs(association: Association): boolean {
    return this.#at(association).length > 0;
  }

  lost(association: Association): void {
    this.#retryQueue.lost(association);
    for (const subscription of this.#at(association)) this.#lost(subscription);
  }

  stopped(): void {
    this.#retry.stop();
    this.#retryQueue.stopped();
    this.#unconfirmed.clear();
    this.#unrequested.clear();
    for (const subscription of [...this.#subscriptions.values()]) this.#lost(subscription);
  }

  #lost(subscription: StateSubscription): void {
    if (this.#isLeaving()) return this.#complete(subscription);
    const { association, number, isGranted } = subscription;
    const delivered = isGranted ? 'yes' : 'maybe';
    this.#fail(subscription, association.failure('node_down', delivered, number));
  }

  #at(association: Association): readonly StateSubscription[] {
    return [...this.#subscriptions.values()].filter((each) => each.association === association);
  }

  #find(token: unknown, from: Association): StateSubscription | undefined {
    const subscription = this.#subscriptions.get(token);
    return subscription?.association === from ? subscription : undefined;
  }

  #complete({ token, sink }: StateSubscription): void {
    if (this.#subscriptions.delete(token)) sink.complete();
  }

  #fail({ token, sink }: StateSubscription, error: unknown): void {
    if (this.#subscriptions.delete(token)) sink.error(error);
  }

  async #ask(subscription: StateSubscription): Promise<void> {
    const { association, token, number } = subscription;
    await askAboutActor(association, number, ['observe', token, number]);
    subscription.isGranted = true;
  }

  #askAgain(subscription: StateSubscription): void {
    this.#ask(subscription).catch((error: unknown) => {
      const reason = error instanceof AskError ? error.reason : null;
      // The peer knows the token, and refuses a second subscription with the same token.
      if (reason === 'failed') subscription.isGranted = true;
      if (reason === 'failed' || !this.#subscriptions.has(subscription.token)) return;
      const isRefused = reason === 'busy' && !subscription.isGranted;
      if (reason === 'no_actor' || isRefused) return this.#fail(subscription, error);
      this.#unconfirmed.add(subscription);
      this.#retry.plan();
    });
  }

  /**
   * Ends a subscription that this node does not have: it was confirmed too late, or the state comes
   * from the wrong node. If the outbox is full, the next state triggers another attempt.
   */
  #refuseUnknown(token: number, from: Association): void {
    isSent(from, SYSTEM_ACTOR, ['observe.end', token]);
  }

  /**
   * Requests the next state. Retries are deduplicated, as a hostile peer may send states unasked.
   */
  #requestNext(subscription: StateSubscription): void {
    const { association, token, sink } = subscription;
    if (!this.#subscriptions.has(token)) return;
    const more = ['observe.more', token] as const;
    if (
      isSent(association, SYSTEM_ACTOR, sink.has === undefined ? more : [...more, sink.has]) !==
      false
    )
      return;
    this.#unrequested.add(subscription);
    this.#retry.plan();
  }

  #repeat(): void {
    const unrequested = [...this.#unrequested];
    this.#unrequested.clear();
    for (const subscription of unrequested) this.#requestNext(subscription);
    const unconfirmed = [...this.#unconfirmed];
    this.#unconfirmed.clear();
    for (const subscription of unconfirmed) {
      if (this.#subscriptions.has(subscription.token)) this.#askAgain(subscription);
    }
  }
}

/**
 * Asks the system actor about an actor. An AskError names the actor in place of the system actor.
 */
export async function askAboutActor(
  association: Association,
  number: number,
  message: SystemAsk,
  options?: AskOptions,
): Promise<unknown> {
  try {
    return await association.askSystem(message, options);
  } catch (error) {
    if (!(error instanceof AskError)) throw error;
    throw association.failure(error.reason, error.delivered, number, error.cause);
  }
}
