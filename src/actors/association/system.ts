/**
 * The system actor is built into every node, with the number 0. It handles the management
 * messages that are declared in `system-messages.ts`.
 */
import type { Limits } from '../../limits.ts';
import type { NodeId } from '../../membership/node-id.ts';
import type { Ports } from '../../ports.ts';
import type { ActorState, ActorTable, LocalActor } from './actor-table.ts';
import type { Association, AssociationHost } from './association.ts';
import type { ReplyTo } from './reply-to.ts';
import type { RetryQueue } from './retry-queue.ts';
import type { Method, SystemAsks, SystemSends } from './system-messages.ts';

type Untrusted<TFields extends readonly unknown[]> = { readonly [I in keyof TFields]?: unknown };

/** The fields for a handler. Another node may leave out fields, or send a value of any type. */
type Received<TMethod> = TMethod extends Method
  ? readonly [...Untrusted<Parameters<TMethod>>, ...unknown[]]
  : never;

export type SendHandlers = {
  readonly [Name in keyof SystemSends]?: (
    fields: Received<SystemSends[Name]>,
    from: Association,
  ) => void;
};

export type AskHandlers = {
  readonly [Name in keyof SystemAsks]?: (
    fields: Received<SystemAsks[Name]>,
    replyTo: ReplyTo<ReturnType<SystemAsks[Name]>>,
    from: Association,
  ) => void;
};

type Fields = readonly unknown[];
type SendHandler = (fields: Fields, from: Association) => void;
type AskHandler = (fields: Fields, replyTo: ReplyTo, from: Association) => void;

/** One run of this node, for the parts of its system actor. Each part picks the members it uses. */
export interface PartHost extends AssociationHost {
  readonly self: { readonly id: NodeId; readonly uid: string };
  readonly ports: Pick<Ports, 'clock' | 'random' | 'counters'>;
  readonly limits: Limits;
  readonly table: ActorTable;
  /** Queues system messages that must not be dropped while an outbox is full. */
  readonly retryQueue: RetryQueue;
}

/**
 * A part of the system actor. It handles some of the messages, and is notified of nodes that come
 * and go.
 */
export interface SystemPart {
  readonly sends?: SendHandlers;
  readonly asks?: AskHandlers;
  /** Called when a run of a node becomes reachable, including this node itself. */
  met?(association: Association): void;
  /** Called when that run of the node is gone. */
  lost?(association: Association): void;
  /** On a guest: the link to the node is gone, and may come back. Default: `lost`, then `met`. */
  unlinked?(association: Association): void;
  /** On a guest: whether the part needs the link to the node. */
  needs?(association: Association): boolean;
  /** Resends the part's state, including removals, since a replaced link may have lost messages. */
  resync?(association: Association): void;
  /** Called when this node stops. */
  stopped?(): void;
}

/** The base of the parts that use the members of their node. */
export abstract class NodePart<THost> {
  protected readonly node: THost;

  constructor(node: THost) {
    this.node = node;
  }
}

/** The reason why this node refuses a message of that name, or null. */
export type RefusalCheck = (name: unknown, from: Association) => string | null;

export class SystemActor implements LocalActor {
  readonly #parts: readonly SystemPart[];
  readonly #refusal: RefusalCheck;
  readonly #sends: ReadonlyMap<unknown, SendHandler>;
  readonly #asks: ReadonlyMap<unknown, AskHandler>;

  constructor(parts: readonly SystemPart[], refusal: RefusalCheck = () => null) {
    this.#parts = parts;
    this.#refusal = refusal;
    this.#sends = new Map(parts.flatMap(({ sends = {} }) => Object.entries<SendHandler>(sends)));
    this.#asks = new Map(parts.flatMap(({ asks = {} }) => Object.entries<AskHandler>(asks)));
  }

  /** Dispatches a message. Unknown names are ignored, since they may come from a later release. */
  receive(message: unknown, from: Association): void {
    const [name, ...fields]: Fields = Array.isArray(message) ? message : [];
    if (this.#refusal(name, from) === null) this.#sends.get(name)?.(fields, from);
  }

  receiveAsk(message: unknown, replyTo: ReplyTo, from: Association): void {
    const [name, ...fields]: Fields = Array.isArray(message) ? message : [];
    const answer = this.#asks.get(name);
    const refusal = this.#refusal(name, from);
    if (refusal !== null) replyTo.fail('not_allowed', 'no', new Error(refusal));
    else if (answer) answer(fields, replyTo, from);
    else replyTo.fail('failed', 'no');
  }

  snapshot(): ActorState | null {
    return null;
  }

  /** Notifies all parts of a change in a run of a node. */
  notifyParts(event: 'met' | 'lost' | 'resync', association: Association): void {
    for (const part of this.#parts) part[event]?.(association);
  }

  unlinked(association: Association): void {
    for (const part of this.#parts) {
      if (part.unlinked) part.unlinked(association);
      else {
        part.lost?.(association);
        part.met?.(association);
      }
    }
  }

  needs(association: Association): boolean {
    return this.#parts.some((part) => part.needs?.(association));
  }

  stop(): void {
    for (const part of this.#parts) part.stopped?.();
  }
}
