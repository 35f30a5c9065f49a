import { isPastRetention, isSettled, lacksDeadline } from '../host/expiry.ts';
import { recordIn } from '../storage/deletion-rows.ts';
import type { EntityParts } from './entity-parts.ts';

/** Whether a finished entity has reached the end of its `forgetAfterMs`, and must be deleted. */
export function isExpired(parts: EntityParts): boolean {
  const { record, assignment, host } = parts;
  const [envelope, body] = [record.readableEnvelope, record.row?.body];
  if (!envelope || !body || record.isStopped) return false;
  if (!isPastRetention(assignment, envelope, host)) return false;
  // Do not delete an entity that has work left. A record has storage format 3 or 4 if it has
  // deferred events, in the record or in the inbox, or must still send an output or a cancellation.
  // A due time before `since` means that it has pending effects.
  if (host.envelopes.formatOf(body) > 2 || (envelope.due ?? Infinity) < envelope.since)
    return false;
  const stored = recordIn(record, host.form, new Map());
  const now = host.clock.wallNow();
  // If the stored deadline has passed, `isSettled` need not be checked: that deadline already
  // includes the time for which callers may wait.
  return stored !== null && ((envelope.due ?? Infinity) <= now || isSettled(stored, now));
}

/**
 * Whether the finished entity is past its retention, and needs a write that sets a deadline for its
 * deletion.
 */
export function isOverdue({ record, assignment, host }: EntityParts): boolean {
  return lacksDeadline(assignment, record.readableEnvelope, host);
}
