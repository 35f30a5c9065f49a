/** Deletes the messages that wait in an entity's inbox and in its queues of deferred events. */
import { DURABLE } from '../../../limits/durable.ts';
import type { Receipt } from '../../executor/asks.ts';
import type { RecordForm } from '../../executor/record-form.ts';
import type { ReturnAddress, StoredRequest } from '../../record/entity-record.ts';
import { answerTo, type Outgoing, readMessage } from '../../record/message.ts';
import { forwardedId } from '../../record/request-id.ts';
import type { InboxRow } from '../../store/entity-store.ts';
import type { EntityHost } from '../host/entity-host.ts';
import { recordIn } from './deletion-rows.ts';
import { NO_PARTS, type Parts, type StoredEntity } from './stored-entity.ts';

export interface Purge {
  /**
   * The rows to store in the write that deletes the entity:
   * - Error replies to other entities that still wait for an answer from this one.
   * - Stored replies (receipts), so that a retried request does not run again.
   */
  readonly removal: Parts;
  /**
   * The stored reply to the `forget` call. A purge may take several writes, and only the last
   * stores this reply. So if a purge is interrupted, a retry of the call continues it.
   */
  readonly receipts: readonly Receipt[];
  /**
   * False once the caller has given up. The purge then stops, since new messages could otherwise
   * keep it running forever.
   */
  isWanted(): boolean;
}

/**
 * Deletes the entity and its inbox, one page of messages per write. Resolves to true if the inbox
 * is now empty.
 *
 * @throws the errors of `StoredEntity.remove`
 */
export async function purge(
  record: StoredEntity,
  form: RecordForm,
  { removal, receipts, isWanted }: Purge,
): Promise<boolean> {
  const isForOthers = ({ kind, key }: Outgoing) => `${kind}/${key}` !== record.id;
  for (let parts = removal; ; parts = NO_PARTS) {
    const { inbox, hasMore } = await record.readInbox(DURABLE.maxEventsInWrite);
    const replies = refusalsOf(inbox, record, form);
    await record.remove({
      ...parts,
      receipts: hasMore ? parts.receipts : [...parts.receipts, ...receipts],
      messages: [...parts.messages, ...replies].filter(isForOthers),
      consumed: inbox,
      ran: inbox.map(({ id }) => id),
    });
    if (!hasMore || !isWanted()) return !hasMore;
  }
}

/**
 * Empties the queues of deferred events of an entity that is about to be deleted, one page per
 * write. The rows become dead letters, which the deletion erases. So if the deletion is interrupted
 * and the entity lives on, no event has vanished.
 *
 * @throws the errors of `StoredEntity.rewrite`
 */
export async function purgeDeferred(
  record: StoredEntity,
  { form, clock }: Pick<EntityHost, 'form' | 'clock'>,
): Promise<void> {
  for (const [queue] of recordIn(record, form, new Map())?.deferred?.queued ?? []) {
    for (let isEmpty = false; !isEmpty;) {
      const { inbox, hasMore } = await record.readDeferred(queue, DURABLE.maxEventsInWrite);
      const refusal = { at: clock.wallNow(), reason: 'forgotten', error: 'forget has removed it' };
      const refused = inbox.map(({ id }) => ({ id, ...refusal }));
      const messages = refusalsOf(inbox, record, form);
      await record.rewrite({}, { receipts: [], messages, queue, consumed: inbox, refused });
      isEmpty = !hasMore;
    }
  }
}

function refusalsOf(rows: readonly InboxRow[], { id }: StoredEntity, form: RecordForm): Outgoing[] {
  const refused = `${id} was removed before the event ran`;
  const refusal = form.reply({ refused, reason: 'forgotten', by: id }).bytes;
  return rows.flatMap((row) => callersOf(row, form)).map((to) => answerTo(to, refusal));
}

/**
 * The return addresses of the entities that wait for a reply to this message. They must get a
 * refusal when the message is deleted, or they would wait forever.
 */
function callersOf({ body }: InboxRow, form: RecordForm): readonly ReturnAddress[] {
  const callers = new Map<string, ReturnAddress>();
  const add = (back: ReturnAddress | null) => back && callers.set(forwardedId(back), back);
  const replyTo = (request: StoredRequest) => {
    add(request.back);
    return request;
  };
  try {
    const message = body && readMessage(body);
    if (message?.type === 'event') {
      add(message.back);
      form.readEvent(message.event, { locate: () => null, replyTo });
    }
  } catch {
    // Ignore an unreadable row. The purge deletes it with the others.
  }
  return [...callers.values()];
}
