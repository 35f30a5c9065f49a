import type { AnyActorLogic, EventObject } from 'xstate';
import { NotDurableError } from '../../../errors/machines.ts';
import { fieldsOf } from '../../../fields.ts';
import { partsOf } from '../../sequence/parts.ts';
import type { EffectHost } from './effects.ts';

/**
 * Warns if a job gets a `cancel` event whose field `abort` is not a boolean. A form or a query
 * string yields the string `'true'`, for example, which does not abort the running step.
 */
export function warnOfIgnoredAbort(
  host: EffectHost,
  logic: AnyActorLogic,
  event: EventObject,
): void {
  if (event.type !== 'cancel' || !partsOf(logic)) return;
  const { abort } = fieldsOf(event);
  if (abort == null || typeof abort === 'boolean') return;
  if (!host.attempts.isFirstWarning({ entity: host.id, step: 'cancel' }, 'abort')) return;
  const what = `The \`abort\` of a \`cancel\` has the type ${typeof abort}, so it aborts no step`;
  host.warn(new NotDurableError(what, 'Pass the boolean `true`.'));
}
