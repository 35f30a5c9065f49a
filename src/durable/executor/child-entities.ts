/**
 * Cancels the child entities that this entity no longer waits for. It compares each record with the
 * previous one, which covers every way in which an invocation can end. XState's stop event would
 * not do: it also fires when the entity is unloaded, and not when a child machine fails.
 */
import type { EventObject } from 'xstate';
import { forChild } from '../record/child-message.ts';
import type { StoredActor } from '../record/entity-record.ts';
import { forwardedId } from '../record/request-id.ts';
import { requestIdOf } from './logic/ask-logic.ts';
import type { OutgoingMessages } from './outgoing-messages.ts';
import type { Tracing } from './tracing.ts';

/** The snapshot of a `runEntity` invocation that has sent its request. */
type Invocation = Pick<StoredActor, 'key' | 'asked' | 'cancel' | 'trace'>;

/** The members of `Execution` that child entities use. */
interface Execution {
  readonly generation: string;
  readonly messages: Pick<OutgoingMessages, 'post'>;
  readonly tracing: Pick<Tracing, 'within'>;
}

export class ChildEntities {
  readonly #execution: Execution;
  /** The invocations whose children are owed a `cancel`, by request id. Null if there are none. */
  #open: Map<string, Invocation> | null;

  /** `stored` is the root actor before any migration, since a migration may drop an invocation. */
  constructor(execution: Execution, stored: StoredActor | undefined) {
    this.#execution = execution;
    this.#open = stored ? openChildrenOf(stored) : null;
  }

  /** Whether a child must get its `cancel` if this entity stops waiting. */
  get areOpen(): boolean {
    return this.#open !== null;
  }

  started(invocation: Invocation): void {
    if (!invocation.cancel) return;
    this.#open ??= new Map();
    this.#open.set(idOf(invocation), invocation);
  }

  /** Notes that the request `id` has its reply, so that its child needs no `cancel`. */
  ended(id: string): void {
    this.#open?.delete(id);
  }

  forward(invocation: Invocation, event: EventObject, isCancel: boolean): void {
    const { generation, messages } = this.#execution;
    if (isCancel) this.ended(idOf(invocation));
    const { to, wrapped } = messageFor(generation, invocation, event, isCancel);
    messages.post(to, wrapped);
  }

  /** Cancels the children whose invocations are missing from `root`, the next record's state. */
  cancelAbandoned(root: StoredActor): void {
    const open = openChildrenOf(root);
    for (const [id, invocation] of this.#open ?? []) {
      const { cancel, trace } = invocation;
      if (!cancel || open?.has(id)) continue;
      this.#execution.tracing.within(trace, () => this.forward(invocation, cancel, true));
    }
    this.#open = open;
  }
}

/** The `cancel` for each open child of a record, for an entity that is being deleted. */
export function cancellationsOf(generation: string, root: StoredActor) {
  return [...(openChildrenOf(root)?.values() ?? [])].flatMap((invocation) =>
    invocation.cancel ? messageFor(generation, invocation, invocation.cancel, true) : [],
  );
}

function messageFor(life: string, invocation: Invocation, event: EventObject, isCancel: boolean) {
  const { asked = '' } = invocation;
  const slash = asked.indexOf('/');
  const run = forwardedId({ life, id: idOf(invocation) });
  const to = { kind: asked.slice(0, slash), key: asked.slice(slash + 1) };
  return { to, wrapped: forChild({ run, event, isCancel }) };
}

function idOf({ key = '' }: Invocation): string {
  return requestIdOf({ key });
}

function openChildrenOf(root: StoredActor): Map<string, Invocation> | null {
  let found: Map<string, Invocation> | null = null;
  const visit = (actor: StoredActor) => {
    if (actor.status !== 'active') return;
    if (actor.cancel && actor.asked !== undefined) {
      found ??= new Map();
      found.set(idOf(actor), actor);
    }
    for (const id in actor.children) {
      const child = actor.children[id];
      if (child) visit(child.snapshot);
    }
  };
  visit(root);
  return found;
}
