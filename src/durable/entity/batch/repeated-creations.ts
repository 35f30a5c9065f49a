/**
 * Settles the creations that have waited behind a halt, and ask for the halted run again. They have
 * met an unfinished entity. But the command that resumes it may finish it before the inbox is read,
 * and they would then run it a second time. So the resuming write deletes them.
 */
import { fieldsOf } from '../../../fields.ts';
import { DURABLE } from '../../../limits/durable.ts';
import { isRunRequest } from '../../record/child-message.ts';
import { readMessage } from '../../record/message.ts';
import type { InboxRow } from '../../store/entity-store.ts';
import { NO_PARTS, OutdatedError, type StoredEntity } from '../storage/stored-entity.ts';
import type { Batch } from './batch.ts';

/** After this many pages the command starts over, unless its caller has given up. */
const MAX_PAGES = 64;

/**
 * Adds the repeated creations at the head of the inbox to the batch. Any other row ends the search,
 * since it may make way for the next creation. Rows that do not fit in the batch's write are
 * deleted first, while the entity is still halted.
 *
 * @throws the errors of `StoredEntity.rewrite`
 */
export async function settleRepeatedCreations(batch: Batch, record: StoredEntity): Promise<void> {
  const { parts, host } = batch;
  // An entity that has halted in its last actions is finished, and may have started its own key.
  if (!record.envelope || host.form.read(record.envelope.record).root.status !== 'active') return;
  // A `cancel` that has waited for the step gives the run up, like one that an operator sends.
  if (endsAsCancelled(batch)) return;
  const deleteNow = async (rows: readonly InboxRow[]) => {
    await record.rewrite({}, { ...NO_PARTS, consumed: rows, ran: rows.map(({ id }) => id) });
    if (parts.queue === undefined) parts.omitRows(rows);
  };
  for (let page = 0; page < MAX_PAGES; page += 1) {
    const { inbox, hasMore } = await record.readInbox(DURABLE.maxEventsInWrite);
    const end = inbox.findIndex((row) => !isRepeatedCreation(row, batch));
    if (end === -1 && hasMore) {
      // One row stays, so that `forget` still leads to a new run if the resuming write fails.
      await deleteNow(inbox.length > 1 ? inbox.slice(0, -1) : inbox);
      continue;
    }
    const rows = end === -1 ? inbox : inbox.slice(0, end);
    if (rows.length === 0) return;
    // A write that takes deferred events from their queue cannot also delete rows of the inbox.
    if (parts.queue !== undefined) return deleteNow(rows);
    parts.omitRows(rows);
    parts.consumed.push(...rows);
    parts.ran.push(...rows.map(({ id }) => id));
    return;
  }
  throw new OutdatedError();
}

function endsAsCancelled({ execution }: Batch): boolean {
  const snapshot = execution?.root.getSnapshot();
  return snapshot?.value === 'cancelled' && snapshot.context?.isCancelling === true;
}

function isRepeatedCreation({ body }: InboxRow, { host, dispatcher }: Batch): boolean {
  try {
    const message = body && readMessage(body);
    if (message?.type !== 'create' && message?.type !== 'replace') return false;
    const event = host.form.readEvent(message.event);
    // A parent waits for the reply to its creation.
    if (message.back || isRunRequest(event)) return false;
    return dispatcher.wasCreatedWith(fieldsOf(event).input);
  } catch {
    // `fromRow` refuses an unreadable row, with its cause.
    return false;
  }
}
