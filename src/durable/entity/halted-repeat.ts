/**
 * Answers an event that reaches a halted entity with an idempotency key (`once`) that was used
 * before. The first copy of the event may have run before the halt. The usual refusal with
 * `delivered: 'no'` would then wrongly tell the caller that, for example, a payment never began.
 */
import { isOnce } from '../record/request-id.ts';
import { answered, failed, type Outcome } from './requests/outcome.ts';
import type { Entry } from './requests/queue.ts';
import type { EntityParts } from './state/entity-parts.ts';
import { needsRead } from './state/receipt-lookup.ts';

/**
 * Returns the outcome for a duplicate of an event that the entity has stored, or null if the entry
 * is not such a duplicate. `refusal` is the error that the halted entity gives all other requests.
 */
export function outcomeOfRepeat(
  entry: Entry,
  parts: EntityParts,
  refusal: ReturnType<typeof failed>,
): Outcome | 'mustRead' | null {
  const { request } = entry;
  const { record, host } = parts;
  if (request.type !== 'event' || !isOnce(request.id)) return null;
  if (needsRead(entry, parts, null)) return 'mustRead';
  const { id, hash } = request;
  const receipt = record.answerTo(id);
  if (receipt && receipt.print !== hash) return null;
  try {
    if (receipt) return answered(host.form.readReply(receipt.answer).answer);
    const asks = record.envelope ? host.form.read(record.envelope.record).asks : [];
    const isOpen = asks.some((ask) => ask.id === id && ask.print === hash);
    return isOpen ? failed(refusal.reason, 'yes', refusal.error) : null;
  } catch {
    // This node cannot decode the reply or the record.
    return receipt ? failed(refusal.reason, 'yes', refusal.error) : null;
  }
}
