/** Finds an `onceForMs` that is probably a number of days, hours or seconds. */
import { NotDurableError } from '../../../errors/machines.ts';
import { DURABLE } from '../../../limits/durable.ts';
import type { EntityKind } from './kind.ts';

/** Warnings instead of errors, because programs with such a value must keep starting. */
export function shortOnceWarningsOf({ name, onceForMs }: EntityKind): readonly NotDurableError[] {
  if (onceForMs >= DURABLE.shortOnceForMs) return [];
  const fact = `The kind '${name}' remembers an idempotency key for only ${onceForMs} ms, so a later retry runs its event again`;
  const remedy = `Give onceForMs in milliseconds, and at least ${DURABLE.shortOnceForMs}. The default is a day.`;
  return [new NotDurableError(fact, remedy)];
}
