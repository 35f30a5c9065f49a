/**
 * Settles the waiting creations that ask for a run which is about to start or to resume. They have
 * met an unfinished entity. But a short run may finish before they are read from the inbox, and
 * they would then run it a second time. So the write that starts or resumes the run deletes them.
 */
import { CreationsDroppedError } from '../../../errors/dropped-creations.ts';
import { fieldsOf } from '../../../fields.ts';
import { DURABLE } from '../../../limits/durable.ts';
import { isRunRequest } from '../../record/child-message.ts';
import { readMessage } from '../../record/message.ts';
import type { InboxRow } from '../../store/entity-store.ts';
import { NO_PARTS, OutdatedError, type StoredEntity } from '../storage/stored-entity.ts';
import type { Batch } from './batch.ts';

/** After this many pages the batch starts over, unless a command's caller has given up. */
const MAX_PAGES = 64;

/**
 * Settles the creations that have waited behind a halt, for a batch that resumes the entity.
 * Returns how many of them the batch's write deletes, for `reportDropped`. It reports the others
 * itself.
 *
 * @throws the errors of `StoredEntity.rewrite`
 */
export async function settleRepeatedCreations(batch: Batch, record: StoredEntity): Promise<number> {
  const { host } = batch;
  // An entity that has halted in its last actions is finished, and may have started its own key.
  if (!record.envelope || host.form.read(record.envelope.record).root.status !== 'active') return 0;
  // A `cancel` that has waited for the step gives the run up, like one that an operator sends.
  if (endsAsCancelled(batch)) return 0;
  let deleted = 0;
  try {
    return await settle(batch, record, new Set(), (count) => {
      deleted += count;
    });
  } finally {
    reportDropped(batch, deleted);
  }
}

/** Emits the event for creations that an operator's command has deleted. */
export function reportDropped({ host, entity, kind }: Batch, count: number): void {
  if (count === 0) return;
  host.troubled(entity, new CreationsDroppedError(entity.slice(kind.name.length + 1), count));
}

/** Whether inbox rows in the batch start a run that is unfinished at the end of the batch. */
export function startsFromInbox({ parts, execution, dispatcher }: Batch): boolean {
  if (parts.inputHash === null || execution?.isFinished !== false) return false;
  return dispatcher.taken.every(({ request }) => request.type === 'row');
}

/**
 * Settles the creations behind a batch for which `startsFromInbox` holds. They are not reported,
 * because a creation that meets a running entity is routine.
 *
 * @throws the errors of `StoredEntity.rewrite`
 */
export async function settleLaterCreations(batch: Batch, record: StoredEntity): Promise<void> {
  const { request } = batch.dispatcher.taken.at(-1) ?? {};
  const ids = batch.parts.consumed.map(({ id }) => id);
  // The rows that the run has taken stay until the batch's write, so a crash cannot lose the run.
  const end = request?.type === 'row' ? ids.indexOf(request.row.id) + 1 : ids.length;
  await settle(batch, record, new Set(ids.slice(0, end)));
}

/**
 * Adds the repeated creations that follow the rows in `skipped` to the batch, and returns their
 * number. Any other row ends the search, since it may make way for the next creation. Rows that do
 * not fit in the batch's write are deleted first, and counted with `deleted`.
 */
async function settle(
  batch: Batch,
  record: StoredEntity,
  skipped: ReadonlySet<number>,
  deleted?: (count: number) => void,
): Promise<number> {
  const { parts } = batch;
  const deleteNow = async (rows: readonly InboxRow[]) => {
    await record.rewrite({}, { ...NO_PARTS, consumed: rows, ran: rows.map(({ id }) => id) });
    if (parts.queue === undefined) parts.omitRows(rows);
    deleted?.(rows.length);
  };
  for (let page = 0; page < MAX_PAGES; page += 1) {
    const { inbox: all, hasMore } = await record.readInbox(skipped.size + DURABLE.maxEventsInWrite);
    const inbox = all.filter(({ id }) => !skipped.has(id));
    const end = inbox.findIndex((row) => !isRepeatedCreation(row, batch));
    const rows = end === -1 ? inbox : inbox.slice(0, end);
    if (rows.length === 0) return 0;
    if (end === -1 && hasMore) {
      // One row stays, so that `forget` still leads to a new run if the resuming write fails.
      await deleteNow(rows.length > 1 ? rows.slice(0, -1) : rows);
      continue;
    }
    // A write that takes deferred events from their queue cannot also delete rows of the inbox.
    if (parts.queue !== undefined) {
      await deleteNow(rows);
      return 0;
    }
    parts.omitRows(rows);
    parts.consumed.push(...rows);
    parts.ran.push(...rows.map(({ id }) => id));
    return rows.length;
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
