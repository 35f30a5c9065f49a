/**
 * A `Disk` is the stored data of one entity (its record, receipts and inbox) as an immutable value.
 * It replaces the store in the quick search.
 */
import type {
  InboxRow,
  ReadRequest,
  ReadResult,
  SentRow,
  StoredReceipt,
  WriteRequest,
} from '../../../durable/store/entity-store.ts';

/** The prefix of the id of each call. */
export const CALL_PREFIX = 'call~';

export interface Disk {
  readonly write: WriteRequest | null;
  readonly receipts: readonly StoredReceipt[];
  readonly inbox: readonly InboxRow[];
  /**
   * A counter that increases with each inbox row, call and write, and from which their ids are
   * derived.
   */
  readonly serial: number;
  readonly deletions: number;
}

export const EMPTY: Disk = {
  write: null,
  receipts: [],
  inbox: [],
  serial: 0,
  deletions: 0,
};

/**
 * The fields of read and write requests that this module implements, or can ignore because they
 * affect only lists.
 */
const KNOWN_FIELDS = new Set<string>([
  ...(['kind', 'key', 'shard', 'life', 'was', 'once', 'inbox'] satisfies (keyof ReadRequest)[]),
  ...([
    'tag',
    'body',
    'due',
    'columns',
    'sent',
    'history',
    'consumed',
    'ran',
    'refused',
    'ranOnce',
    'erases',
    'erasesHistory',
    'index',
    'notesShape',
  ] satisfies (keyof WriteRequest)[]),
]);

/** A field of the request that a `Disk` would ignore, although a real store does not. */
export function unknownFieldOf(request: ReadRequest | WriteRequest): string | undefined {
  const isUnknown = ([name, value]: [string, unknown]) =>
    value !== undefined && !KNOWN_FIELDS.has(name) && !(Array.isArray(value) && value.length === 0);
  return Object.entries(request).find(isUnknown)?.[0];
}

export function read({ write, receipts, inbox }: Disk, request: ReadRequest): ReadResult {
  const { was, once = [], inbox: limit = 0 } = request;
  const changed = write && write.tag !== was ? write : null;
  return {
    isMine: true,
    isMarked: true,
    tag: write?.tag ?? null,
    body: changed?.body ?? null,
    columns: changed && { ...changed.columns, due: changed.due },
    once: receipts.filter(({ id }) => once.includes(id)),
    inbox: inbox.slice(0, limit),
    hasMore: limit > 0 && inbox.length > limit,
  };
}

export function withWrite(disk: Disk, write: WriteRequest): Disk {
  const gone = [...(write.ran ?? []), ...(write.refused ?? []).map(({ id }) => id)];
  const kept = disk.receipts.filter(({ id }) => !write.once.some((each) => each.id === id));
  // Calls are never resent here, so the receipt of a call without an idempotency key would never be
  // read.
  const added = write.once.filter(({ id }) => !id.startsWith(CALL_PREFIX));
  const erased = (receipt: StoredReceipt) => ({ ...receipt, answer: new Uint8Array() });
  return {
    write,
    receipts: [...(write.erases === undefined ? kept : kept.map(erased)), ...added],
    inbox: disk.inbox.filter(({ id }) => !gone.includes(id)),
    serial: disk.serial + 1,
    deletions: disk.deletions + Number(write.body === null && Boolean(disk.write?.body)),
  };
}

export function withRows(disk: Disk, rows: readonly SentRow[], at: number): Disk {
  const added = rows.map(({ once, body }, index) => {
    return { id: disk.serial + index + 1, at, once, body, event: null };
  });
  return { ...disk, inbox: [...disk.inbox, ...added], serial: disk.serial + rows.length };
}
