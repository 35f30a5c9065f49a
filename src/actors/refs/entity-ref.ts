import type { Observable } from 'rxjs';
import { EntityError } from '../../errors/durable.ts';
import { ActorRefBase } from '../association/actor-ref-base.ts';
import type { EndReason } from '../association/actor-table.ts';
import type { AskOptions } from '../association/association.ts';
import type { Answer, Question } from './messages.ts';

export interface EntityAskOptions extends AskOptions {
  /**
   * Names the event, for example by the id of a payment. An event of this name runs once, however
   * often it is repeated; each repetition gets the first answer.
   */
  readonly once?: string | undefined;
  /** Who has caused the event, for the history. The machine does not see it. */
  readonly by?: string | undefined;
}

export interface HistoryPage {
  /** The `seq` of the last entry of the page before. */
  readonly after?: number | undefined;
  /** Default: 100. At most 1,000. A page of large entries has fewer. */
  readonly limit?: number | undefined;
}

export interface EntityPostOptions extends EntityAskOptions {
  /** An open transaction in the database of the store. `chartmesh/durable` has its types. */
  readonly tx?: object | undefined;
}

/** Called at most once. `detail`: the error, or after a normal end the output. */
export interface EntityEndHandler {
  down(reason: EndReason, detail?: unknown): void;
}

/** Finds the node that serves an entity. `chartmesh/durable` provides it. */
export interface EntityRouter {
  ask(kind: string, key: string, event: unknown, options?: EntityAskOptions): Promise<unknown>;
  /** Never throws: an undelivered event is a dead letter. */
  send(kind: string, key: string, event: unknown, once?: string): void;
  post(kind: string, key: string, event: unknown, options?: EntityPostOptions): Promise<void>;
  snapshot(kind: string, key: string, options?: AskOptions): Promise<unknown>;
  snapshots(kind: string, key: string): Observable<unknown>;
  result(kind: string, key: string, options?: AskOptions): Promise<unknown>;
  history(kind: string, key: string, page: unknown): Promise<unknown[]>;
  /** Returns a function to end the monitor. */
  monitor(kind: string, key: string, handler: EntityEndHandler): () => void;
}

export interface EntityRefHost {
  /** Null while the program does not use entities. */
  readonly entities: EntityRouter | null;
}

/**
 * A reference to an entity: a machine with a key, whose state outlives every process. The reference
 * leads to the present node of the entity. Machines may use the reference as the target of
 * `sendTo`. Messages and contexts may hold references.
 */
export class EntityRef<
  TMessage = unknown,
  TState = unknown,
  TOutput = unknown,
> extends ActorRefBase {
  /** The name given to `entities`. */
  readonly kind: string;
  readonly key: string;
  /** XState wants one of the targets of `sendTo`. An entity ends by itself, or by `forget(key)`. */
  declare readonly stop: never;
  readonly #host: EntityRefHost;

  constructor(host: EntityRefHost, kind: string, key: string) {
    super();
    this.#host = host;
    this.kind = kind;
    this.key = key;
  }

  /** The same text on every node. */
  override get id(): string {
    return `${this.kind}/${this.key}`;
  }

  /** Sends an event. Never throws: an event that does not run is a dead letter. */
  send(event: TMessage, options?: Pick<EntityAskOptions, 'once'>): void {
    this.#host.entities?.send(this.kind, this.key, event, options?.once);
  }

  /** Called by XState for `sendTo`. */
  _send(event: TMessage): void {
    this.send(event);
  }

  /**
   * Sends an event. Resolves once the new state is stored, to what the machine replied, else to
   * undefined. If the machine keeps `replyTo`, the ask resolves when the machine answers.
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
   * Resolves when the event is stored. It runs later, once; if it is refused, it is a dead letter.
   *
   * @throws EntityError, NotSerializableError, TransactionError
   */
  post(event: Question<TMessage>, options?: EntityPostOptions): Promise<void> {
    const { entities } = this.#host;
    if (entities === null) return Promise.reject(new EntityError(this.id, 'not_used', 'no'));
    return entities.post(this.kind, this.key, event, options);
  }

  /**
   * The stored state, a `LogicSnapshot`; undefined before any event. Does not start the entity.
   *
   * @throws EntityError
   */
  async snapshot(options?: AskOptions): Promise<TState | undefined> {
    const state = this.#router.snapshot(this.kind, this.key, options);
    return state as Promise<TState | undefined>;
  }

  /**
   * The stored state, then the latest state after each change, also while the entity sleeps and
   * moves. Completes when the entity has reached a final state.
   */
  get snapshots$(): Observable<TState> {
    return this.#router.snapshots(this.kind, this.key) as Observable<TState>;
  }

  /**
   * Resolves to the output when the entity has reached a final state, however long ago or from now.
   * It has no time limit by default, and outlasts moves and crashes. It only reads: it does not
   * start the entity, and a timeout or an abort leaves the entity running.
   *
   * @throws EntityError, with the reason `halted`, `unreadable`, `not_found`, `forgotten`,
   *   `timeout`, `cancelled` or `stopped`; `not_served` if no node has answered for a minute
   */
  async result(options?: AskOptions): Promise<TOutput> {
    return this.#router.result(this.kind, this.key, options) as Promise<TOutput>;
  }

  /**
   * A page of the steps, oldest first, for a kind with `history`. Does not start the entity.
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
