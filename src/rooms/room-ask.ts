/** One ask to a room, from its event until its outcome. */

import type { AnyActorRef } from 'xstate';
import { type Asker, ReplyTo } from '../actors/association/reply-to.ts';
import { pathsBelow } from '../actors/moving/own-actors.ts';
import { fieldAt } from '../codec/field-at.ts';
import { walkableItems } from '../codec/huge-array.ts';
import { isCollection } from '../codec/walk.ts';
import type { AskReason, Delivered } from '../errors/actors.ts';
import { fieldsOf, isPlain } from '../fields.ts';
import type { NodeId } from '../membership/node-id.ts';
import type { Clock } from '../ports.ts';
import { onAbort } from '../support/on-abort.ts';
import { type Failure, failure, type Outcome } from './protocol.ts';

/**
 * A cancellation within this last fraction of an ask's timeout counts as a timeout. A caller sends
 * the same cancellation after a timeout and after an abort, and it can arrive just before the
 * deadline on the room's node.
 */
const DEADLINE_TOLERANCE = 0.1;

export class RoomAsk implements Asker {
  readonly nodeId: NodeId;
  readonly replyTo: ReplyTo;
  /** Set if a transition has thrown. It takes precedence over a reply. */
  refusal: Failure | undefined;
  outcome: Outcome | undefined;
  #resolve: ((outcome: Outcome) => void) | undefined;

  constructor(nodeId: NodeId, number: number, timeoutMs: number) {
    this.nodeId = nodeId;
    this.replyTo = new ReplyTo(this, 0, number, timeoutMs);
  }

  /** Resolves when the machine replies, or the caller stops waiting. */
  later(signal: AbortSignal, clock: Clock, timedOut: () => void): Promise<Outcome> {
    const lateAt = clock.now() + this.replyTo.timeoutMs * (1 - DEADLINE_TOLERANCE);
    return new Promise((resolve) => {
      this.#resolve = resolve;
      onAbort(signal, () => {
        const { isDone } = this.replyTo;
        this.replyTo.fail('timeout', 'yes');
        if (!isDone && clock.now() >= lateAt) timedOut();
      });
    });
  }

  reply(_by: number, _ask: number, value: unknown): void {
    this.#settle([value]);
  }

  fail(_by: number, _ask: number, reason: AskReason, delivered: Delivered, cause?: unknown): void {
    this.#settle(failure(reason === 'timeout' ? reason : 'forgotten', cause, delivered));
  }

  hold(): void {}

  #settle(outcome: Outcome): void {
    this.outcome = outcome;
    this.#resolve?.(outcome);
  }
}

/**
 * The objects in the contexts and inputs of a machine's actors, and in its delayed events. Small
 * arrays and plain objects that contain only primitives are left out, because a large context
 * consists mostly of those, and adding them to the set would take most of the time.
 */
export function objectsIn(root: AnyActorRef, events: readonly object[]): ReadonlySet<object> {
  const found = new Set(events);
  const add = (value: unknown) => {
    if (isObject(value) && !isLeaf(value)) found.add(value);
  };
  for (const [actor] of pathsBelow(root)) {
    add(actor.getSnapshot().context);
    add(actor.getSnapshot().input);
  }
  // The loop also visits what it adds, each object once. A `Walk` would copy each container.
  for (const each of found) {
    if (Array.isArray(each)) for (const item of walkableItems(each)) add(item);
    else if (isPlain(each)) for (const name in each) add(fieldAt(each, name));
    else if (isCollection(each)) for (const part of each) add(part);
  }
  return found;
}

/** A leaf is checked again for each reference to it, so only a small value counts as one. */
const MAX_LEAF_PARTS = 32;

function isLeaf(value: object): boolean {
  if (Array.isArray(value)) {
    if (value.length > MAX_LEAF_PARTS) return false;
    for (let at = 0; at < value.length; at += 1) if (isObject(value[at])) return false;
    return true;
  }
  if (value.constructor !== Object) return false;
  const fields = fieldsOf(value);
  let parts = 0;
  for (const name in fields) {
    parts += 1;
    if (parts > MAX_LEAF_PARTS || isObject(fieldAt(fields, name))) return false;
  }
  return true;
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}
