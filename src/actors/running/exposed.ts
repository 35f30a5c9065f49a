/** Exposes the user's own XState actors, so that other nodes can reach them. */

import type { AnyActorRef, Subscription } from 'xstate';
import { ActorLimitError } from '../../errors/actors.ts';
import { pauseBefore } from '../../support/planned.ts';
import { observersOf, parentOf, phaseOf } from '../../xstate/actors.ts';
import { refuseXState6 } from '../../xstate/unsupported.ts';
import { ActorRefBase } from '../association/actor-ref-base.ts';
import type { ActorHost } from '../association/actor-table.ts';
import { NodePart, type SystemPart } from '../association/system.ts';
import { hasMethods } from '../refs/behavior.ts';
import { LogicActor } from './logic-actor.ts';
import type { SpawnHost } from './spawn-service.ts';

/** The time between two checks of unstarted actors, since XState does not report their stop. */
const UNSTARTED_CHECK_MS = 500;

export class ExposedActors extends NodePart<SpawnHost> implements SystemPart {
  readonly #exposed = new Map<AnyActorRef, ExposedActor>();
  readonly #unstarted = new Set<AnyActorRef>();
  readonly #pause = pauseBefore(
    () => this.#checkUnstarted(),
    this.node.ports.clock,
    UNSTARTED_CHECK_MS,
  );
  #isWritingState = false;

  get size(): number {
    return this.#exposed.size;
  }

  /** Returns the same number for the same actor. @throws ActorLimitError, TypeError */
  expose(actor: unknown): number {
    if (actor instanceof ActorRefBase)
      throw new TypeError(
        'expose() takes a local XState actor, but got a reference. A reference can be sent without expose()',
      );
    if (!isActor(actor)) throw new TypeError('expose() takes an XState actor');
    refuseXState6(actor, 'the actor to expose');
    const { table, limits, self } = this.node;
    // Spawned and ended actors already have a number, too.
    const known = table.numbers.get(actor);
    if (known !== undefined) return known;
    if (table.isFull(limits.maxActors)) throw new ActorLimitError(self.id, 'maxActors');
    const number = table.nextNumber();
    table.numbers.set(actor, number);
    // An ended actor gets a number, but no entry in the table.
    if (actor.getSnapshot().status === 'active') this.#start(actor, number);
    return number;
  }

  /** Writes the state of an actor. Child actors in the state arrive as references. */
  writeState<T>(write: () => T): T {
    this.#isWritingState = true;
    try {
      return write();
    } finally {
      this.#isWritingState = false;
    }
  }

  /** The number of an XState actor in a message. Undefined for an actor without a reference. */
  numberOf(value: object): number | undefined {
    const { table, limits } = this.node;
    const known = table.numbers.get(value);
    if (known !== undefined || !this.#isWritingState || !isActor(value)) return known;
    // Beyond `maxActors`, send a dead reference, so that the rest of the state still arrives.
    return table.isFull(limits.maxActors) ? table.nextNumber() : this.expose(value);
  }

  /** Returns whether the actor was exposed and had not ended. */
  conceal(actor: AnyActorRef): boolean {
    const localActor = this.#exposed.get(actor);
    if (!localActor) return false;
    this.node.table.numbers.delete(actor);
    localActor.withdraw();
    return true;
  }

  /** Withdraws all exposed actors. They belong to the user, and keep running. */
  stopped(): void {
    this.#unstarted.clear();
    this.#pause.stop();
    for (const localActor of [...this.#exposed.values()]) localActor.withdraw();
  }

  #checkUnstarted(): void {
    for (const actor of this.#unstarted) {
      const phase = phaseOf(actor);
      if (phase === 'unstarted') continue;
      this.#unstarted.delete(actor);
      if (phase === 'stopped') this.#exposed.get(actor)?.withdraw();
    }
    if (this.#unstarted.size > 0) this.#pause.plan();
  }

  #start(actor: AnyActorRef, number: number): void {
    const host: ActorHost = {
      ended: (reason, detail) => {
        this.#exposed.delete(actor);
        this.#unstarted.delete(actor);
        this.node.table.delete(number);
        this.node.ended(number, reason, detail);
      },
      deadLetter: (why, message, from, error) =>
        this.node.deadLetters.undelivered(why, number, from.nodeId, message, error),
      logException: (exception) => this.node.reporter.actorThrew('exposed', number, exception),
      threw: (error) => this.node.reporter.threw('terminate', error),
    };
    const localActor = new ExposedActor(actor, host);
    this.#exposed.set(actor, localActor);
    this.node.table.set(number, localActor);
    if (phaseOf(actor) !== 'unstarted') return;
    this.#unstarted.add(actor);
    this.#pause.plan();
  }
}

function isActor(value: unknown): value is AnyActorRef {
  return hasMethods(value, 'send', 'subscribe', 'getSnapshot');
}

/**
 * An XState actor that the user owns. It may run before it is exposed, and after it is withdrawn.
 */
export class ExposedActor extends LogicActor {
  readonly isChild: boolean;
  readonly #subscription: Subscription;
  /** The number of subscriptions that this node has to the actor. */
  #subscriptions = 1;
  #isWithdrawn = false;

  constructor(actor: AnyActorRef, host: ActorHost) {
    super(actor, host);
    this.isChild = parentOf(actor) !== undefined;
    this.#subscription = actor.subscribe(this);
  }

  /** Called by XState. */
  override error(error: unknown): void {
    const isUnobserved = !this.isChild && observersOf(this.actor) === this.#subscriptions;
    this.end('error', error);
    // XState throws the error of an unobserved root actor. This observer must not hide it.
    if (isUnobserved) throw error;
  }

  override observe(changed: () => void): () => void {
    const unobserve = super.observe(changed);
    this.#subscriptions += 1;
    return () => {
      this.#subscriptions -= 1;
      unobserve();
    };
  }

  override stop(error?: unknown): void {
    if (!this.isChild && !this.#isWithdrawn) super.stop(error);
  }

  /** Reports the actor to other nodes as stopped, although it keeps running. */
  withdraw(): void {
    this.#isWithdrawn = true;
    this.#subscription.unsubscribe();
    this.end('stopped');
  }
}
