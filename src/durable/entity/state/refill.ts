/** Reads the next page of a queue of deferred events, so that its rows return to the record. */
import { DeferredMissingError } from '../../../errors/durable.ts';
import { DURABLE } from '../../../limits/durable.ts';
import type { Execution } from '../../executor/execution.ts';
import { REFUSED_QUEUE } from '../../record/deferred-queue.ts';
import { firstRows } from '../../store/first-rows.ts';
import { bytesOfMessage } from '../../store/storable.ts';
import type { EntityParts } from './entity-parts.ts';

/** Puts the page at the head of the entity's queue. @throws the errors of `StoredEntity.confirm` */
export async function refill(
  { record, queue, host }: EntityParts,
  execution: Execution,
  type: string,
): Promise<void> {
  // Rows that become dead letters at once do not stay in the record, so their page can be larger.
  const areRefused = execution.isFinished || type === REFUSED_QUEUE;
  const limit = areRefused ? DURABLE.maxEventsInWrite : DURABLE.deferredPageRows;
  const { inbox } = await record.readDeferred(type, limit);
  if (inbox.length > 0) {
    const sized = inbox.map((row) => ({ row, bytes: bytesOfMessage(row) }));
    const page = areRefused ? sized : firstRows(sized, limit, DURABLE.deferredPageBytes).rows;
    return queue.putDeferred(
      type,
      page.map(({ row }) => row),
    );
  }
  // The queue is also empty if another node has taken over, and has run its events.
  await record.confirm();
  host.troubled(record.id, new DeferredMissingError(type, execution.deferred.dropQueue(type)));
}
