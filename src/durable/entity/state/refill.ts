/**
 * Deferred events that do not fit in an entity's record wait in queues in the store. This module
 * reads the next page of such a queue, so that its events move back into the record.
 */
import { DeferredMissingError } from '../../../errors/durable.ts';
import { DURABLE } from '../../../limits/durable.ts';
import type { Execution } from '../../executor/execution.ts';
import { REFUSED_QUEUE } from '../../record/deferred-queue.ts';
import { firstRows } from '../../store/first-rows.ts';
import { bytesOfMessage } from '../../store/storable.ts';
import type { EntityParts } from './entity-parts.ts';

/**
 * Reads a page of the deferred events of this `type`, and puts them at the head of the entity's
 * queue of requests.
 *
 * @throws the errors of `StoredEntity.confirm`
 */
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
  // The queue is unexpectedly empty. Before reporting its events as missing, confirm that this node
  // still owns the entity, because another node may have taken over and run them.
  await record.confirm();
  host.troubled(record.id, new DeferredMissingError(type, execution.deferred.dropQueue(type)));
}
