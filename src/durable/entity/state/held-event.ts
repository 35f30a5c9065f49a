import { preview } from '../../../errors.ts';
import { type Entry, queueOf } from '../requests/queue.ts';
import type { EntityParts } from './entity-parts.ts';
import { fromRow } from './incoming.ts';

/**
 * During a deploy, an event whose type only a newer machine handles waits until the entity has
 * moved to a node with that machine (see `new-events.ts`). Returns an error that explains this
 * wait, or null if the entry can run on this node.
 */
export function holdOf(entry: Entry, { host, assignment, record }: EntityParts): Error | null {
  const { kind } = assignment;
  const newEvents = host.newEventsOf?.(kind.name);
  if (!newEvents?.areExpected || record.row?.columns.status === 'done') return null;
  const { request } = entry;
  const row = request.type === 'row' && queueOf(entry) === undefined ? request.row : undefined;
  const content = row ? fromRow(entry, row, kind, host) : request;
  if (content.type !== 'event') return null;
  const { event, isCreation } = 'incoming' in content ? content.incoming : content;
  if (isCreation || !newEvents.holds(event.type, row?.at, assignment.shard)) return null;
  return new Error(
    `the event ${preview(event.type)} waits until the entity has moved to a node whose machine knows it`,
  );
}
