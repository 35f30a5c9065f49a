/**
 * Deletes duplicate creations from an entity's inbox when the entity starts or resumes. These
 * creations arrived while the entity was unfinished, so they should have no effect. But a short job
 * may finish before they are read from the inbox, and they would then run it a second time. To
 * prevent that, the write that starts or resumes the entity also deletes them.
 */
import { CreationsDroppedError } from '../../../errors/dropped-creations.ts';
import { fieldsOf } from '../../../fields.ts';
import { DURABLE } from '../../../limits/durable.ts';
import { isRunRequest } from '../../record/child-message.ts';
import { readMessage } from '../../record/message.ts';
import type { InboxRow } from '../../store/entity-store.ts';
import { NO_PARTS, OutdatedError, type StoredEntity } from '../storage/stored-entity.ts';
import type { Batch } from './batch.ts';

/**
 * The maximum number of inbox pages that one search reads. If there are more, the batch is
 * discarded and computed again, unless it belongs to a command whose caller has stopped waiting.
 */
const MAX_PAGES = 64;

/**
 * For a batch that resumes a halted entity, deletes the duplicate creations that have waited in its
 * inbox. Returns how many of them the batch's own write will delete. Pass that number to
 * `reportDropped` after the write. Any others are deleted by earlier writes, and reported here.
 *
 * @throws the errors of `StoredEntity.rewrite`
 */
export async function settleRepeatedCreations(batch: Batch, record: StoredEntity): Promise<number> {
  const { host } = batch;
  // An entity that halted in the actions of its final transition is already finished. Keep its
  // creations, because it may have sent one to its own key in order to run again.
  if (!record.envelope || host.form.read(record.envelope.record).root.status !== 'active') return 0;
  // A `cancel` that was waiting for the step ends the job now. Keep the creations, so that they
  // start a new run, as they would after an operator's `cancel`.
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

/**
 * Emits `entity.troubled` to report that an operator's command has deleted `count` waiting
 * creations.
 */
export function reportDropped({ host, entity, kind }: Batch, count: number): void {
  if (count === 0) return;
  host.troubled(entity, new CreationsDroppedError(entity.slice(kind.name.length + 1), count));
}

/**
 * Whether the batch creates the entity from inbox rows, and the entity is still unfinished at the
 * end of the batch.
 */
export function startsFromInbox({ parts, execution, dispatcher }: Batch): boolean {
  if (parts.inputHash === null || execution?.isFinished !== false) return false;
  return dispatcher.taken.every(({ request }) => request.type === 'row');
}

/**
 * Deletes the duplicate creations that follow in the inbox after a batch has created the entity
 * (see `startsFromInbox`). They are not reported, because it is normal for a repeated creation to
 * find a running entity.
 *
 * @throws the errors of `StoredEntity.rewrite`
 */
export async function settleLaterCreations(batch: Batch, record: StoredEntity): Promise<void> {
  const { request } = batch.dispatcher.taken.at(-1) ?? {};
  const ids = batch.parts.consumed.map(({ id }) => id);
  // Skip the rows that the new entity has already processed. Only the batch's own write may delete
  // them, because a crash before that write would otherwise lose the creation.
  const end = request?.type === 'row' ? ids.indexOf(request.row.id) + 1 : ids.length;
  await settle(batch, record, new Set(ids.slice(0, end)));
}

/**
 * Finds the duplicate creations that follow the inbox rows in `skipped`, adds them to the rows that
 * the batch deletes, and returns their number. The search stops at the first other message, since
 * that may end the entity, and a later creation would then be valid. Rows that do not fit in the
 * batch's write are deleted by earlier writes, and their number is passed to `deleted`.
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
      // Leave one creation in the inbox. If the write that resumes the entity fails and an operator
      // calls `forget`, that creation still starts a new run.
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
    // Never drop a creation that another entity has sent as a parent, because that entity waits for
    // a reply.
    if (message.back || isRunRequest(event)) return false;
    return dispatcher.wasCreatedWith(fieldsOf(event).input);
  } catch {
    // Leave an unreadable row in the inbox. `fromRow` later refuses it, and reports the cause.
    return false;
  }
}
