import type { Observable } from 'rxjs';
import { EntityError } from '../../errors/durable.ts';
import { ActorRefBase } from '../association/actor-ref-base.ts';
import type { EndReason } from '../association/actor-table.ts';
import type { AskOptions } from '../association/association.ts';
import type { Answer, Question } from './messages.ts';

export interface EntityAskOptions extends AskOptions {
  /**
   * An idempotency key, such as the id of a payment. The event runs once however often it is
   * retried with this key, and each retry gets the first reply.
   *
   * The idempotency key has at most 1,024 bytes, and identifies one event for one entity, whether
   * it is sent with `ask` or with `post`. A different event with the same key is refused with the
   * reason `once_conflict`. The key is remembered for the `onceForMs` of the kind.
   */
  readonly once?: string | undefined;
  /** Who caused the event, as recorded in the history. The machine does not see it. */
  readonly by?: string | undefined;
}

/** Selects the page of entries that `history` returns. */
export interface HistoryPage {
  /** The pagination cursor: the `seq` of the last entry of the previous page. */
  readonly after?: number | undefined;
  /** Newest first. `after` then continues with older entries. Default: false. */
  readonly descending?: boolean | undefined;
  /** Adds `notes` to each entry: the halts, retries and resolutions before it. Default: false. */
  readonly notes?: boolean | undefined;
  /** Entries per page. Default 100, at most 1,000. A page of large entries has fewer. */
  readonly limit?: number | undefined;
}

export interface EntityPostOptions extends EntityAskOptions {
  /** An open transaction in the store's database. `chartmesh/durable` exports its types. */
  readonly tx?: object | undefined;
}

/** Called at most once. `detail` is the error or, after a normal end, the output. */
export interface EntityEndHandler {
  down(reason: EndReason, detail?: unknown): void;
}

/** Finds the node that serves an entity. `chartmesh/durable` provides it. */
export interface EntityRouter {
  ask(kind: string, key: string, event: unknown, options?: EntityAskOptions): Promise<unknown>;
  /** Never throws: an undelivered event is a dead letter. */
  send(kind: string, key: string, event: unknown, options?: Pick<EntityAskOptions, 'once'>): void;
  post(kind: string, key: string, event: unknown, options?: EntityPostOptions): Promise<void>;
  snapshot(kind: string, key: string, options?: AskOptions): Promise<unknown>;
  snapshots(kind: string, key: string): Observable<unknown>;
  result(kind: string, key: string, options?: AskOptions): Promise<unknown>;
  history(kind: string, key: string, page: unknown): Promise<unknown[]>;
  /** Returns a function to end the monitor. */
  monitor(kind: string, key: string, handler: EntityEndHandler): () => void;
}

/**
 * The key of an optional callback on an XState actor system. The callback receives the kind of each
 * `startEntity` action that is ignored.
 */
export const ON_IGNORED_START = Symbol.for('chartmesh.onIgnoredStart');

export interface EntityRefHost {
  /** Null until the application uses entities. */
  readonly entities: EntityRouter | null;
}

/** A registered symbol, since a machine may come with a second copy of this package. */
const ENTITY = Symbol.for('chartmesh.entity');

/**
 * A reference to an entity: a machine with a key, whose state outlives any process. Messages are
 * routed to whichever node currently runs the entity. A reference can be the target of `sendTo`,
 * and can be put in messages and contexts.
 */
export class EntityRef<
  TMessage = unknown,
  TState = unknown,
  TOutput = unknown,
> extends ActorRefBase {
  /** The entity's type: the name of the kind that was passed to `entities`. */
  readonly kind: string;
  readonly key: string;
  /**
   * Declared only because XState requires it of `sendTo` targets. An entity ends by reaching a
   * final state, or through `forget(key)`.
   */
  declare readonly stop: never;
  readonly #host: EntityRefHost;

  constructor(host: EntityRefHost, kind: string, key: string) {
    super();
    this.#host = host;
    this.kind = kind;
    this.key = key;
  }

  /** A reference of another package copy counts, too: a node needs only its kind and key. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return typeof value === 'object' && value !== null && ENTITY in value;
  }

  /** Whether `send` does nothing, as for an address from `entity()`. @internal */
  static dropsEvents(ref: object): boolean {
    return !(#host in ref) || ref.#host.entities === null;
  }

  get [ENTITY](): true {
    return true;
  }

  /** A string that identifies the entity, the same on every node. */
  override get id(): string {
    return `${this.kind}/${this.key}`;
  }

  /**
   * Sends an event without waiting for a confirmation, so the event can be lost. Prefer `ask` or
   * `post`. It throws only for an unknown option.
   *
   * A process that dies loses the events that are not stored yet. `Cluster.stop()` waits up to a
   * second for them to be stored, unless the node is still starting.
   *
   * An event that is refused, or not stored within 10 s, is logged and emitted on the sender's
   * `Cluster.actors.deadLetters$`, but is not stored. After a timeout, the dead letter's
   * `error.delivered` says whether the event may have run.
   *
   * Other functions named `send` behave differently: the one in `chartmesh/client` retries its
   * event, and the command `send` waits until the entity has run the event.
   */
  send(event: TMessage, options?: Pick<EntityAskOptions, 'once'>): void {
    this.#host.entities?.send(this.kind, this.key, event, options);
  }

  /** Called by XState for `sendTo`. */
  _send(event: TMessage): void {
    this.send(event);
  }

  /**
   * Sends an event, and resolves to the machine's reply (or undefined) once the new state is
   * stored. If the machine keeps `replyTo` for later, the ask resolves when it replies.
   *
   * @throws EntityError, NotSerializableError
   */
  async ask<const TQuestion extends Question<TMessage>>(
    event: TQuestion,
    options?: EntityAskOptions,
  ): Promise<Answer<TMessage, TQuestion>> {
    const answered = this.#router.ask(this.kind, this.key, event, options);
    return answered as Promise<Answer<TMessage, TQuestion>>;
  }

  /**
   * Enqueues an event, and resolves once it is stored. The event is processed later, exactly once.
   * If the entity refuses it, it becomes a dead letter.
   *
   * Posts to one entity are stored one after the other, in call order. On PostgreSQL, concurrent
   * posts to different entities share a statement. Without `tx`, a post that the database refuses
   * does not make the other posts in that statement fail. A process posts to about 500 entities at
   * a time, and further posts are queued in the same way as calls of `create`.
   *
   * @throws EntityError, NotSerializableError, TransactionError
   */
  post(event: Question<TMessage>, options?: EntityPostOptions): Promise<void> {
    const { entities } = this.#host;
    if (entities === null) return Promise.reject(new EntityError(this.id, 'not_used', 'no'));
    return entities.post(this.kind, this.key, event, options);
  }

  /**
   * Reads the stored state as a `LogicSnapshot`, or undefined before the first event. Does not
   * start the entity.
   *
   * @throws EntityError
   */
  async snapshot(options?: AskOptions): Promise<TState | undefined> {
    const state = this.#router.snapshot(this.kind, this.key, options);
    return state as Promise<TState | undefined>;
  }

  /**
   * Emits the stored state, then the latest state after each change. The subscription survives when
   * the entity is unloaded from memory or moves to another node, and completes in a final state.
   *
   * It also completes when the entity is deleted. All subscribers in a process receive the same
   * state objects, so do not modify them. If the entity's move to another node fails, and a write
   * from the old node reaches the store late, the subscription may not show that write for up to 48
   * s.
   */
  get snapshots$(): Observable<TState> {
    return this.#router.snapshots(this.kind, this.key) as Observable<TState>;
  }

  /**
   * Resolves to the entity's output once it is in a final state, whether it already is or gets
   * there later. It has no timeout by default, and survives moves and crashes. It only reads: it
   * does not start the entity, and a timeout or an abort leaves the entity running.
   *
   * @throws EntityError, with the reason `halted`, `unreadable`, `not_found`, `forgotten`,
   * `timeout`, `cancelled` or `stopped`; `not_served` if no node has replied for a minute
   */
  async result(options?: AskOptions): Promise<TOutput> {
    return this.#router.result(this.kind, this.key, options) as Promise<TOutput>;
  }

  /**
   * Reads a page of the entity's transitions, oldest first. The kind must have `history`. Does not
   * start the entity.
   *
   * @throws EntityError, InvalidEntityOptionError
   */
  async history(page?: HistoryPage): Promise<unknown[]> {
    return this.#router.history(this.kind, this.key, page);
  }

  /** Whether `other` is a reference to the same kind and key. */
  equals(other: unknown): boolean {
    return other instanceof EntityRef && other.kind === this.kind && other.key === this.key;
  }

  override toString(): string {
    return this.id;
  }

  get #router(): EntityRouter {
    const { entities } = this.#host;
    if (entities === null) throw new EntityError(this.id, 'not_used', 'no');
    return entities;
  }
}
