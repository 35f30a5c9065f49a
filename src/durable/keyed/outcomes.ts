/** What has become of an item of a queue, and how a write of its key stores that. */
import { OnceConflictError } from '../../errors/durable.ts';
import { textOf } from '../../errors/short-text.ts';
import type { EntityHost } from '../entity/host/entity-host.ts';
import type { Parts, StoredEntity } from '../entity/storage/stored-entity.ts';
import type { RecordForm } from '../executor/record-form.ts';
import type { Refusal } from '../executor/refusal.ts';
import { eventHash } from '../record/event-hash.ts';
import type { Outgoing } from '../record/message.ts';
import { idempotencyKeyOf } from '../record/request-id.ts';
import type { InboxRow, RefusedRow } from '../store/entity-store.ts';
import { type ReadItem, readItem } from './item.ts';

export interface Item {
  readonly row: InboxRow;
  /** The request id from the option `once`, or null. */
  readonly once: string | null;
  /** Null until the row is needed, so that a page is not decoded for one item. */
  read: ReadItem | null;
  /**
   * Null while the item has yet to run. Otherwise the next write removes its row. A message means
   * that the item moves to another key.
   */
  outcome: 'ran' | 'duplicate' | Refusal | Outgoing | null;
  /** True while a call has the item. */
  isClaimed: boolean;
}

export function isRefusal(outcome: Item['outcome']): outcome is Refusal {
  return typeof outcome === 'object' && outcome !== null && 'reason' in outcome;
}

/** Settles the `fresh` items whose `once` belongs to an earlier item, or to a stored receipt. */
export function settleDuplicates(
  fresh: readonly Item[],
  all: Iterable<Item>,
  record: StoredEntity,
  form: RecordForm,
): void {
  const unchecked = new Set(fresh);
  const firsts = new Map<string | null, Item>();
  for (const item of all)
    if (!unchecked.has(item) && item.outcome !== 'duplicate' && !isRefusal(item.outcome))
      firsts.set(item.once, item);
  for (const item of fresh) {
    const [id, first] = [item.once ?? '', firsts.get(item.once)];
    const print = first ? hashOf(first, form) : record.answerTo(id)?.print;
    if (print === undefined) firsts.set(id, item);
    else if (print === hashOf(item, form)) item.outcome = 'duplicate';
    else {
      const cause = new OnceConflictError(idempotencyKeyOf(id));
      item.outcome = { reason: 'once_conflict', cause };
    }
  }
}

function hashOf({ row }: Item, form: RecordForm): string {
  try {
    return eventHash({ input: readItem(row, form).event.input }, form.outside);
  } catch {
    // The row is refused when a turn reaches it.
    return `unreadable ${row.id}`;
  }
}

/** Adds the removal of these items, their dead letters and their receipts to a write. */
export function withSettled(
  parts: Parts,
  settled: readonly Item[],
  { form, clock }: Pick<EntityHost, 'form' | 'clock'>,
): Parts {
  const [ran, refused, ranOnce]: [number[], RefusedRow[], string[]] = [[], [], []];
  const [receipts, messages] = [[...parts.receipts], [...parts.messages]];
  const at = clock.wallNow();
  let newest: InboxRow | undefined;
  for (const item of settled) {
    const { row, once, outcome } = item;
    if (row.at >= 0 && row.id > (newest?.id ?? 0)) newest = row;
    if (isRefusal(outcome)) {
      refused.push({ id: row.id, at, reason: outcome.reason, error: textOf(outcome.cause) });
      continue;
    }
    ran.push(row.id);
    if (typeof outcome === 'object' && outcome) messages.push(outcome);
    if (once === null || outcome === 'duplicate') continue;
    receipts.push({ id: once, print: hashOf(item, form), until: 0, answer: form.nothing.bytes });
    ranOnce.push(once);
  }
  // After lost commits, the store reuses only ids above those that it still has. So if the newest
  // row is the one that was read, no id in this write belongs to another item.
  return { ...parts, ran, refused, ranOnce, receipts, messages, consumed: newest && [newest] };
}
