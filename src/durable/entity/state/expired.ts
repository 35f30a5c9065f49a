import { isPastRetention, isSettled, lacksDeadline } from '../host/expiry.ts';
import { recordIn } from '../storage/deletion-rows.ts';
import type { EntityParts } from './entity-parts.ts';

/** Whether a finished entity has reached the end of its `forgetAfterMs`, and must be deleted. */
export function isExpired(parts: EntityParts): boolean {
  const { record, assignment, host } = parts;
  const [envelope, body] = [record.readableEnvelope, record.row?.body];
  if (!envelope || !body || record.isStopped) return false;
  if (!isPastRetention(assignment, envelope, host)) return false;
  // Formats 3 and 4 mark deferred events, in the record or in the inbox, and an owed output or
  // cancellation. A due time before `since` marks pending effects.
  if (host.envelopes.formatOf(body) > 2 || (envelope.due ?? Infinity) < envelope.since)
    return false;
  const stored = recordIn(record, host.form, new Map());
  const now = host.clock.wallNow();
  // A deadline already allows for waiting callers.
  return stored !== null && ((envelope.due ?? Infinity) <= now || isSettled(stored, now));
}

/** Whether the entity is too old, and needs a write that gives it a deadline. */
export function isOverdue({ record, assignment, host }: EntityParts): boolean {
  return lacksDeadline(assignment, record.readableEnvelope, host);
}
