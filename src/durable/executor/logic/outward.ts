/**
 * Prepares messages and replies that leave an entity. They cannot contain the entity's actors,
 * which have no address outside it.
 */
import type { AnyActorRef } from 'xstate';
import { ActorRefBase } from '../../../actors/association/actor-ref-base.ts';
import type { Foreign } from '../../../codec/foreign.ts';
import { Walk } from '../../../codec/walk.ts';
import { NotStorableError } from '../../../errors/durable.ts';
import { FIXED } from '../../../limits.ts';
import { EntityReplyTo } from './entity-reply-to.ts';

/**
 * Copies a value that leaves the entity. The root actor has no address outside the entity, so it is
 * replaced with `self`, the entity's reference. Only arrays and object literals are searched.
 *
 * @throws NotStorableError if the value contains a child actor of the entity, or is nested too
 *   deeply, as a cycle is
 */
export function outward<T>(value: T, root: AnyActorRef, self: object): T {
  const path: unknown[] = [];
  const cut = () => {
    throw refusal(path, 'is nested too deeply');
  };
  const walk = new Walk({
    // Add 1, because `Walk` counts the outermost value as a level too.
    maxDepth: FIXED.maxDecodeDepth + 1,
    maxValues: Number.POSITIVE_INFINITY,
    cut,
    keepsSymbolKeys: true,
    followsCycles: true,
  });
  const inside = (item: unknown, step: unknown): unknown => {
    if (typeof item !== 'object') return item;
    path.push(step);
    const converted = convert(item);
    path.pop();
    return converted;
  };
  const convert = (part: unknown): unknown => {
    if (typeof part !== 'object' || part === null || part instanceof ActorRefBase) return part;
    if (part === root) return self;
    if (isActor(part)) {
      if (part.system !== root.system) return part;
      throw refusal(path, 'is a child of the entity, which has no address outside the entity');
    }
    if (Array.isArray(part) || Object.getPrototypeOf(part) === Object.prototype) {
      return walk.into(part, inside);
    }
    return walk.limitAt(part) === null ? part : cut();
  };
  return convert(value) as T;
}

function refusal(path: readonly unknown[], reason: string): NotStorableError {
  const steps = path.map((step) => (typeof step === 'number' ? `[${step}]` : `.${step}`));
  return new NotStorableError(steps.join('').replace(/^\./, ''), reason);
}

/**
 * Whether the value is a local XState actor. References to remote actors and entities have the same
 * methods, so they are excluded explicitly.
 */
export function isActor(value: object): value is AnyActorRef {
  return 'sessionId' in value && 'send' in value && !(value instanceof ActorRefBase);
}

/**
 * Whether the value is a reference to an actor outside the entity. An `EntityReplyTo` is not one,
 * because the entity itself handles what is sent to it.
 */
export function isOutside(value: unknown): value is ActorRefBase {
  return value instanceof ActorRefBase && !(value instanceof EntityReplyTo);
}

/**
 * A codec plug-in that accepts every actor reference. It is used to test whether a value can be
 * encoded where no cluster node is at hand, as when a machine's definition is checked. Only a node
 * knows which references it can really store, so such a test must not reject any.
 */
export const ANY_REFERENCE: Foreign = {
  toParts: (value) => (isActor(value) || value instanceof ActorRefBase ? [value.id] : null),
  fromParts: () => undefined,
};
