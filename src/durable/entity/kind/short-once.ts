/**
 * Warns about an `onceForMs` that is so small that it was probably given in days, hours or seconds
 * instead of milliseconds.
 */
import { NotDurableError } from '../../../errors/machines.ts';
import { DURABLE } from '../../../limits/durable.ts';
import type { EntityKind } from './kind.ts';

/**
 * Returns a warning instead of throwing, because existing programs with such a value must still
 * start.
 */
export function shortOnceWarningsOf({ name, onceForMs }: EntityKind): readonly NotDurableError[] {
  if (onceForMs >= DURABLE.shortOnceForMs) return [];
  const fact = `The kind '${name}' remembers an idempotency key for only ${onceForMs} ms, so a later retry runs its event again`;
  const remedy = `onceForMs is in milliseconds, and should be at least ${DURABLE.shortOnceForMs}. The default is a day.`;
  return [new NotDurableError(fact, remedy)];
}
