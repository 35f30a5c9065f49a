/** What the write that removes an entity has to carry, so that nobody waits and nothing repeats. */
import type { EventObject } from 'xstate';
import { EntityRef } from '../../actors/refs/entity-ref.ts';
import { isLasting, type Receipt } from '../executor/asks.ts';
import type { RecordForm } from '../executor/record-form.ts';
import type { EntityRecord } from '../record/entity-record.ts';
import { answerTo, type Outgoing, writeMessage } from '../record/message.ts';
import { bornOf, type Parts, type StoredEntity } from './stored-entity.ts';

const EMPTY = new Uint8Array();

/** `isErased`: by `forget`, which removes the stored answers, too. */
export function removalOf(
  entity: string,
  stored: StoredEntity,
  form: RecordForm,
  isErased: boolean,
): Parts {
  const record = recordIn(stored, form);
  const refusal = { refused: `${entity} was removed before it answered`, reason: 'forgotten' };
  const forgotten = form.reply(refusal).bytes;
  const receipts: Receipt[] = [];
  const messages: Outgoing[] = [];
  for (const { id, print, until, answer, back } of record?.asks ?? []) {
    if (back && answer === null) messages.push(answerTo(back, forgotten));
    if (back && !isLasting(id)) continue;
    const isKept = answer && (!isErased || Buffer.compare(answer, form.nothing.bytes) === 0);
    receipts.push({ id, print, until, answer: isKept ? answer : answer ? EMPTY : forgotten });
  }
  for (const { key: once, to, event } of record?.messages ?? []) {
    if (!(to instanceof EntityRef)) continue;
    messages.push({ kind: to.kind, key: to.key, once, body: bodyOf(entity, event, form) });
  }
  const born = record ? bornOf(record.life) : (stored.row?.columns.born ?? 0);
  return { receipts, messages, erases: isErased ? born : undefined };
}

/** Null also for a record that this release cannot read: it can be removed all the same. */
function recordIn(stored: StoredEntity, form: RecordForm): EntityRecord | null {
  try {
    return stored.envelope && form.read(stored.envelope.record);
  } catch {
    return null;
  }
}

function bodyOf(from: string, event: EventObject, form: RecordForm): Uint8Array {
  const bytes = form.writeEvent(event, (question) => question);
  return writeMessage({ type: 'event', from, event: bytes, back: null, trace: null });
}
