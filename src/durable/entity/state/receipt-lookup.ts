/**
 * Decides which receipts an entity must look up in the store before a request can run. A receipt is
 * the stored reply to an earlier run of the request. Most requests are new, and need no lookup.
 */
import { DURABLE } from '../../../limits/durable.ts';
import type { Execution } from '../../executor/execution.ts';
import { isPersistent } from '../../record/request-id.ts';
import type { Entry } from '../requests/queue.ts';
import type { EntityParts } from './entity-parts.ts';
import { requestIdOf } from './incoming.ts';

/**
 * How long a deleted entity's last requests are still deduplicated. Retries of those requests may
 * arrive after the deletion, and must not run again.
 */
export const DUPLICATE_WINDOW_MS = 60_000;

const NO_IDS: readonly string[] = [];

/**
 * Returns the ids of the stored replies (receipts) to look up before queued requests run. It covers
 * as many requests from the head of the queue as fit in one write.
 */
export function idsToRead(parts: EntityParts, execution: Execution | null): readonly string[] {
  const ids: string[] = [];
  for (let index = 0; index <= DURABLE.maxEventsInWrite; index += 1) {
    const entry = parts.queue.at(index);
    if (entry === undefined) break;
    ids.push(...receiptIds(entry, parts, execution));
  }
  return ids;
}

/**
 * Whether the store must be read before this entry can run. Either the entry is a placeholder for
 * unread inbox rows, or a stored reply to it may exist and has not been looked up. `execution` is
 * used only if the entry is an event.
 */
export function needsRead(entry: Entry, parts: EntityParts, execution: Execution | null): boolean {
  if (entry.request.type === 'inbox') return true;
  return receiptIds(entry, parts, execution).some((id) => parts.record.answerTo(id) === undefined);
}

/** The ids under which the store may have a receipt for this entry. */
function receiptIds(
  { request, command, isRepeated, delivered }: Entry,
  { record, host }: EntityParts,
  execution: Execution | null,
): readonly string[] {
  if (command) return command.receiptIds;
  const id = requestIdOf(request);
  if (id === null) return NO_IDS;
  if (request.type !== 'event') return [id];
  if (isRepeated || delivered !== 'no') return [id, request.callId];
  if (isPersistent(id)) return [id];
  const { removedAt } = record;
  const spilledUntil = execution?.asks.spilledUntil ?? 0;
  const until = Math.max(spilledUntil, removedAt === null ? 0 : removedAt + DUPLICATE_WINDOW_MS);
  return until > 0 && host.clock.wallNow() < until ? [id] : NO_IDS;
}
