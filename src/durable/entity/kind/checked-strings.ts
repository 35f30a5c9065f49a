/**
 * Validates the strings that callers pass with an event: the entity's key, the idempotency key and
 * the option `by`, which tells the history who caused the event. The rules for entity keys apply to
 * all three.
 */
import { InvalidEntityOptionError } from '../../../errors/durable.ts';
import { onceId } from '../../record/request-id.ts';
import { keyFault } from '../../store/storable.ts';

/** Validates an entity key, and returns it. @throws InvalidEntityOptionError */
export function checkKey(key: unknown): string {
  return checked('a key', key);
}

/** Validates an idempotency key, and returns its request id. @throws InvalidEntityOptionError */
export function idOfOnce(once: string): string {
  return onceId(checked('once', once));
}

/** Validates the option `by`, and returns it. @throws InvalidEntityOptionError */
export function checkBy(by: unknown): string | undefined {
  return by === undefined ? undefined : checked('by', by);
}

function checked(name: string, text: unknown): string {
  const fault = keyFault(text);
  if (fault !== null) throw new InvalidEntityOptionError(`${name} ${fault}`);
  return String(text);
}
