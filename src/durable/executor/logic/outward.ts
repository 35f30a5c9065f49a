/**
 * Prepares messages and replies that leave an entity. They cannot contain the entity's actors,
 * which have no address outside it.
 */
import type { AnyActorRef } from 'xstate';
import { ActorRefBase } from '../../../actors/association/actor-ref-base.ts';
import { NotStorableError } from '../../../errors/durable.ts';
import { FIXED } from '../../../limits.ts';
import type { Foreign } from '../../../wire/payload/foreign.ts';
import { EntityReplyTo } from './entity-reply-to.ts';

/**
 * Copies a value that leaves the entity. The root actor has no address outside the entity, so it is
 * replaced with `self`, the entity's reference.
 *
 * @throws NotStorableError if the value contains a child actor of the entity
 */
export function outward<T>(value: T, root: AnyActorRef, self: object): T {
  const path: (string | number)[] = [];
  const inside = (item: unknown, step: string | number): unknown => {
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
      throw refusal(path, 'is a child of the entity, which has no address outside');
    }
    if (path.length > FIXED.maxDecodeDepth) throw refusal(path, 'is nested too deeply');
    if (Array.isArray(part)) return part.map(inside);
    if (Object.getPrototypeOf(part) !== Object.prototype) return part;
    const copy: Record<string, unknown> = { ...part };
    for (const key of Object.keys(copy)) copy[key] = inside(copy[key], key);
    return copy;
  };
  return convert(value) as T;
}

function refusal(path: readonly (string | number)[], reason: string): NotStorableError {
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
 * A codec plug-in that accepts every actor reference. Checks that run without a node use it to test
 * whether a value can be encoded. They have to accept all references, because only a node knows
 * which ones it can really store.
 */
export const ANY_REFERENCE: Foreign = {
  toParts: (value) => (isActor(value) || value instanceof ActorRefBase ? [value.id] : null),
  fromParts: () => undefined,
};
