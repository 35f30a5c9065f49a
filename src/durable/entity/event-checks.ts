/** The checks of events that come from outside an entity. */
import type { EventObject } from 'xstate';
import { ActorRefBase } from '../../actors/association/actor-ref-base.ts';
import { check, type StandardSchema } from '../../actors/running/standard-schema.ts';
import { textOf } from '../../errors/short-text.ts';
import { preview } from '../../errors.ts';
import { fieldsOf } from '../../fields.ts';

export class InvalidEventError extends TypeError {}

/**
 * The events of XState would end a delay or an invocation that has not ended.
 *
 * @throws TypeError
 */
export function checkEvent(event: unknown): asserts event is EventObject {
  const type: unknown = typeof event === 'object' && event !== null && Reflect.get(event, 'type');
  if (typeof type !== 'string') throw new TypeError('an entity takes events: objects with a type');
  if (type.startsWith('xstate.')) {
    throw new TypeError(`only the machine itself makes events of the type ${preview(type)}`);
  }
}

/**
 * The result of the schema. The `replyTo` of a question that was passed on goes around the schema,
 * as that of an ask does.
 *
 * @throws InvalidEventError
 */
export function passSchema(schema: StandardSchema, event: EventObject): EventObject {
  const { replyTo, ...others } = fieldsOf(event);
  const isPassedOn = replyTo instanceof ActorRefBase;
  const result = check(schema, isPassedOn ? others : event);
  if (!result.ok) throw new InvalidEventError(result.problem);
  const { value } = result;
  try {
    checkEvent(value);
  } catch (error) {
    throw new InvalidEventError(`the result of the schema is no event: ${textOf(error)}`);
  }
  return isPassedOn ? Object.assign({}, value, { replyTo }) : value;
}
