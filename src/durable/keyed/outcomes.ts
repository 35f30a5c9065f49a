/** What has become of an item of a queue, and how a write of its key stores that. */
import { OnceConflictError } from '../../errors/durable.ts';
import { textOf } from '../../errors/short-text.ts';
import { QUEUES } from '../../limits/queues.ts';
import type { EntityHost } from '../entity/host/entity-host.ts';
import type { Parts, StoredEntity } from '../entity/storage/stored-entity.ts';
import type { RecordForm } from '../executor/record-form.ts';
import type { Refusal } from '../executor/refusal.ts';
import { eventHash } from '../record/event-hash.ts';
import { type Outgoing, writeMessage } from '../record/message.ts';
import { idempotencyKeyOf } from '../record/request-id.ts';
import { ITEM_PRINT } from '../store/backlogs.ts';
import type { InboxRow, RefusedRow } from '../store/entity-store.ts';
import { addedAtOf, isOwnKey, type ReadItem, readItem } from './item.ts';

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

/**
 * The message that moves an item to another key, with its `once` and its age. A duplicate that
 * follows its original has no `error`.
 */
export function forwarded(
  { row, once }: Item,
  to: Pick<Outgoing, 'kind' | 'key'>,
  { form, clock }: Pick<EntityHost, 'form' | 'clock'>,
  retry: { readonly retryAt: number; readonly error: string },
): Outgoing {
  const { event: given, by: from, trace } = readItem(row, form);
  const times = { addedAt: addedAtOf(row, given), movedAt: Math.floor(clock.wallNow()) };
  const moved = { ...given, moved: { ...times, ...retry } };
  const event = form.writeEvent(moved, (request) => request);
  return { ...to, once, body: writeMessage({ type: 'event', from, event, back: null, trace }) };
}

/** What became of the first item with some `once`. A receipt stores this in its `print`. */
interface Original {
  readonly hash: string;
  /** An item that is added from this time on is not a duplicate, in ms since 1970. */
  readonly until: number;
  /** The key to which the item has moved, or an empty string. */
  readonly movedTo: string;
}

function originalOf(item: Item, until: number, form: RecordForm): Original {
  const { outcome } = item;
  const isMoved = typeof outcome === 'object' && outcome !== null && 'key' in outcome;
  // Only the key that runs the item knows when its `onceForMs` ends.
  const hash = hashOf(item, form);
  return isMoved ? { hash, until: Infinity, movedTo: outcome.key } : { hash, until, movedTo: '' };
}

const printOf = ({ hash, until, movedTo }: Original) => `${ITEM_PRINT}${hash} ${until} ${movedTo}`;

function originalIn(print = ''): Original {
  const [, hash = '', until = 0, movedTo = ''] = print.split(' ');
  return { hash, until: Number(until), movedTo };
}

/**
 * Settles the `fresh` items whose `once` belongs to an earlier item, or to a stored receipt. The
 * duplicate of an item that has moved follows it, because that item may since have failed for good.
 */
export function settleDuplicates(
  fresh: readonly Item[],
  all: Iterable<Item>,
  record: StoredEntity,
  kind: string,
  host: Pick<EntityHost, 'form' | 'clock'>,
): void {
  const { form } = host;
  const unchecked = new Set(fresh);
  const firsts = new Map<string | null, Item>();
  for (const item of all)
    if (!unchecked.has(item) && item.outcome !== 'duplicate' && !isRefusal(item.outcome))
      firsts.set(item.once, item);
  for (const item of fresh) {
    const [id, first] = [item.once ?? '', firsts.get(item.once)];
    const { hash, until, movedTo } = first
      ? originalOf(first, Number.POSITIVE_INFINITY, form)
      : originalIn(record.receiptOf(id)?.print);
    const own = until > 0 ? hashOf(item, form) : UNREADABLE;
    if (own === UNREADABLE || addedAtOf(item.row, readItem(item.row, form).event) >= until)
      firsts.set(id, first ?? item);
    else if (movedTo !== '') {
      item.outcome = forwarded(item, { kind, key: movedTo }, host, { retryAt: 0, error: '' });
    } else if (hash === own) item.outcome = 'duplicate';
    else if (hash !== UNREADABLE) {
      const cause = new OnceConflictError(idempotencyKeyOf(id));
      item.outcome = { reason: 'item_conflict', cause };
    }
  }
}

/** Stands for the hash of a row that is not an item, which is refused when a turn reaches it. */
const UNREADABLE = '';

function hashOf({ row }: Item, form: RecordForm): string {
  try {
    return eventHash({ input: readItem(row, form).event.input }, form.outside);
  } catch {
    return UNREADABLE;
  }
}

/** Adds the removal of these items, their dead letters and their receipts to a write. */
export function withSettled(
  parts: Parts,
  settled: readonly Item[],
  { form, clock }: Pick<EntityHost, 'form' | 'clock'>,
  { key, onceForMs }: { readonly key: string; readonly onceForMs: number },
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
    const original = originalOf(item, at + onceForMs, form);
    const isLinked = original.movedTo !== '' || isOwnKey(key);
    const until = at + onceForMs + (isLinked ? QUEUES.movedReceiptMs : 0);
    receipts.push({ id: once, print: printOf(original), until, answer: form.nothing.bytes });
    ranOnce.push(once);
  }
  // After lost commits, the store reuses only ids above those that it still has. So if the newest
  // row is the one that was read, no id in this write belongs to another item.
  return { ...parts, ran, refused, ranOnce, receipts, messages, consumed: newest && [newest] };
}
