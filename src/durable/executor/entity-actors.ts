/**
 * The actors of one entity. Transitions run in memory, at once, as in plain XState. Their effects
 * wait here until the execution has stored the new state.
 */
import { type AnyActorRef, createActor, type EventObject } from 'xstate';
import { left } from '../../inventory/tap.ts';
import type { Clock } from '../../ports.ts';
import type { Delayed } from '../../xstate/actions.ts';
import { persisted } from '../../xstate/snapshots.ts';
import { isTarget, relay } from '../../xstate/systems.ts';
import { unsupported } from '../../xstate/unsupported.ts';
import type {
  ActorPath,
  EntityRecord,
  StoredDelay,
  StoredMessage,
} from '../record/entity-record.ts';
import { ActorTree } from './actor-tree.ts';
import { type Delay, Delays } from './delays.ts';
import { EffectQueue } from './effect-queue.ts';
import { type Effect, type EffectHost, effectFailed } from './logic/effects.ts';
import { EntityReplyTo } from './logic/entity-reply-to.ts';
import { createRoot } from './logic/hosts.ts';
import { isActor, isOutside, outward } from './logic/outward.ts';
import type { PreparedMachine } from './logic/prepare-machine.ts';
import { type Delivery, Outbox } from './outbox.ts';
import { effectOf, linkValues, restoredDelays, sendEffect } from './restore.ts';

export interface ActorsHost {
  /** Of the root machine. */
  readonly id: string;
  readonly input: unknown;
  readonly clock: Clock;
  /** The reference of the entity itself, for messages that hold its `self`. */
  readonly self: object;
  /** A delay of the entity has passed, so much too late. */
  readonly delayed?: ((lateMs: number) => void) | undefined;
  /** A part of the work has failed, and no caller hears of that. */
  readonly troubled?: ((error: unknown) => void) | undefined;
  /** See `EffectHost`. */
  readonly watchesContext?: boolean | undefined;
  readonly refuses?: ((error: unknown) => boolean) | undefined;
  /** For `log` actions. Default: the console. */
  readonly logger?: ((...values: unknown[]) => void) | undefined;
  /** True for references to entities. Messages to entities stay in the record until they arrive. */
  isEntity(ref: object): boolean;
  /** The root machine has been made, and has not started. `stored`: null for a new entity. */
  created?(root: AnyActorRef, stored: Pick<EntityRecord, 'at'> | null): void;
  /** See `OutboxHost`. */
  deliver(message: StoredMessage, isRepeated: boolean): Promise<unknown>;
}

export interface ActorsOwner {
  /** The state of an actor has changed, or an effect waits. */
  touch(): void;
  threw(error: unknown): void;
  delivered(message: StoredMessage, result: Delivery): void;
}

const NO_CLOCK = {
  setTimeout: () => {
    throw unsupported('it schedules an event by itself');
  },
  clearTimeout: () => {},
};

export class EntityActors implements EffectHost {
  isRestoring = false;
  isDeaf = false;
  readonly tree: ActorTree;
  readonly effects: EffectQueue;
  readonly delays: Delays;
  readonly outbox: Outbox;
  readonly #host: ActorsHost;
  readonly #owner: ActorsOwner;
  /** Begins the keys of all effects. */
  readonly #keys: string;
  #counter: number;

  /** `stored`: null for a new entity. @throws UnreadableRecordError */
  constructor(
    machine: PreparedMachine,
    host: ActorsHost,
    keys: string,
    owner: ActorsOwner,
    stored: EntityRecord | null,
  ) {
    this.#host = host;
    this.#keys = keys;
    this.#owner = owner;
    this.#counter = stored?.counter ?? 0;
    this.effects = new EffectQueue((effect, error) => this.#failed(effect, error));
    this.outbox = new Outbox(host, (message, result) => owner.delivered(message, result));
    this.delays = new Delays(host.clock, (delay) => this.#deliver(delay), host.delayed);
    const { id, input, logger } = host;
    const root = createRoot(this, () =>
      createActor(machine.logic, {
        ...{ id, input, clock: NO_CLOCK },
        ...(logger && { logger }),
        ...(stored && { snapshot: persisted(stored.root) }),
      }),
    );
    this.tree = new ActorTree(root);
    host.created?.(root, stored);
    root.subscribe({ error: (error) => owner.threw(error) });
    try {
      if (stored === null) root.start();
      else this.#restore(machine, stored);
    } catch (error) {
      this.stop();
      throw error;
    }
  }

  get counter(): number {
    return this.#counter;
  }

  get storedDelays(): readonly StoredDelay[] {
    const stored: StoredDelay[] = [];
    for (const { id, from, to, event, due } of this.delays.all) {
      const source = this.pathOf(from);
      const target = isActor(to) ? this.pathOf(to) : { ref: to };
      if (source && target) stored.push({ id, from: source, to: target, event, due });
    }
    return stored;
  }

  /** No effect runs any more, and running code is told to stop. */
  stop(): void {
    left(this.tree.root);
    this.delays.stop();
    this.tree.stop();
    this.effects.stop();
  }

  // ---- what the wrapped logic tells -------------------------------------------------------------

  get step(): number {
    return this.#counter;
  }

  nextKey(): string {
    this.#counter += 1;
    return `${this.#keys}#${this.#counter}`;
  }

  nextActorId(): string {
    this.#counter += 1;
    return `actor-${this.#counter}`;
  }

  touch(): void {
    this.#owner.touch();
  }

  get watchesContext(): boolean {
    return this.#host.watchesContext ?? false;
  }

  warn(error: unknown): void {
    this.#host.troubled?.(error);
  }

  refuses(error: unknown): boolean {
    return this.#host.refuses?.(error) ?? false;
  }

  hold(effect: Effect): void {
    this.effects.hold(effect);
    this.touch();
  }

  schedule(from: AnyActorRef, { to = from, id, event, delay }: Delayed): void {
    this.delays.add({ from, to, id, event }, delay);
    this.touch();
  }

  cancel(from: AnyActorRef, id: string): void {
    this.delays.cancel(from, id);
    this.touch();
  }

  cancelAll(from: AnyActorRef): void {
    this.delays.cancelAll(from);
  }

  sendOut(self: AnyActorRef, to: object, event: EventObject): void {
    const sent = outward(event, this.tree.root, this.#host.self);
    if (this.#host.isEntity(to)) this.#post(self, to, sent);
    else this.hold(sendEffect(self, to, sent));
  }

  /** The receiver answers the question whose `replyTo` the event passes on. */
  #post(self: AnyActorRef, to: object, event: EventObject): void {
    const replyTo: unknown = Reflect.get(event, 'replyTo');
    const isOwn = replyTo instanceof EntityReplyTo;
    const question = isOwn ? replyTo.question.id : null;
    const sent = isOwn ? Object.assign({}, event, { replyTo: undefined }) : event;
    const message = { key: this.nextKey(), to, question, event: sent };
    this.outbox.add(message);
    const run = () => this.outbox.deliver(message, false);
    this.hold({ self, step: null, kind: 'other', run, store: () => null });
  }

  pathOf(actor: AnyActorRef): ActorPath | null {
    return this.tree.pathOf(actor);
  }

  // -----------------------------------------------------------------------------------------------

  #deliver({ from, to, event }: Delay): void {
    this.touch();
    if (isOutside(to)) this.sendOut(from, to, event);
    else if (isTarget(to)) relay(from.system, from, to, event);
  }

  #failed({ self }: Effect, error: unknown): void {
    if (self.getSnapshot().status === 'active') self.send(effectFailed(error));
    else this.#owner.threw(error);
  }

  #restore({ actions }: PreparedMachine, stored: EntityRecord): void {
    const { tree } = this;
    linkValues(tree.root, stored.root, tree);
    this.delays.restore(restoredDelays(stored.delays, tree));
    this.isRestoring = true;
    tree.root.start();
    this.isRestoring = false;
    // The start of each running invocation is held by now, in the order of the actors.
    const { held } = this.effects;
    const repeating = { host: this, actions, tree, held };
    this.effects.repeat(stored.effects.flatMap((effect) => effectOf(effect, repeating) ?? []));
    for (const message of stored.messages) {
      this.outbox.add(message);
      this.outbox.deliver(message, true);
    }
    if (this.effects.held.length > 0) this.touch();
    this.delays.tick();
  }
}
