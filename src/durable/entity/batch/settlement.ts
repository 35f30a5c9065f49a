/** The state that `settle-call.ts` and `settle-row.ts` share while they handle one batch. */
import { textOf } from '../../../errors/short-text.ts';
import type { Reply } from '../../executor/asks.ts';
import type { Refusal } from '../../executor/refusal.ts';
import type { EntityHost } from '../host/entity-host.ts';
import type { EntityKind } from '../kind/kind.ts';
import type { BatchParts } from './batch-parts.ts';
import type { Dispatcher } from './dispatcher.ts';

export interface Settlement {
  /** The entity, as `kind/key`. */
  readonly entity: string;
  readonly kind: EntityKind;
  readonly host: Pick<EntityHost, 'clock' | 'form'>;
  readonly dispatcher: Dispatcher;
  readonly parts: BatchParts;
}

/**
 * Encodes a refusal as a reply. With `namesEntity`, the reply also says which entity refused. If
 * entity A asks entity B with `askEntity`, A can then tell two cases apart:
 * - B has refused, so the event had no effect.
 * - B has accepted the event and forwarded it to C, and C has refused.
 */
export function replyOfRefusal(
  { entity, host }: Settlement,
  { reason, cause }: Refusal,
  namesEntity = false,
): Reply {
  const refused = `${entity} refuses the event: ${textOf(cause ?? reason)}`.toWellFormed();
  return host.form.reply({ refused, reason, ...(namesEntity && { by: entity }) });
}
