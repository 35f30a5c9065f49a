/**
 * Collects the items that one process adds to a queue into groups, which are inserted one after
 * another. Each group has one request, one timer and one receipt.
 */
import { QUEUES } from '../../limits/queues.ts';
import type { PostRow } from '../routing/post-query.ts';

interface Group {
  readonly first: PostRow;
  readonly more: PostRow[];
  readonly timeoutMs: number | null;
  done?: Promise<void>;
  bytes: number;
}

/** Inserts a group. It calls `close` when the insert begins, after which `more` stays the same. */
type Insert = (more: PostRow[], close: () => void) => Promise<void>;

const bytesOf = ({ key, once, body }: PostRow) =>
  body.length + 3 * (key.length + (once?.length ?? 0)) + 24;

export class ItemGroups {
  /** When an insert has last succeeded. Groups that wait do not time out while others succeed. */
  progressAt = Number.NEGATIVE_INFINITY;
  readonly #maxBytes: number;
  /** The groups whose insert has not begun, oldest first. */
  readonly #open: Group[] = [];
  /** For each key, the last of those groups that has one of its items. */
  readonly #lastOf = new Map<string, Group>();

  constructor(maxMessageBytes: number) {
    this.#maxBytes = Math.min(QUEUES.groupBytes, maxMessageBytes / 4);
  }

  /**
   * Adds an item to a group with the same timeout. An item whose key has none waiting joins the
   * next insert, which has as much room again for such items. So one key's burst delays no other.
   */
  add(row: PostRow, timeoutMs: number | null, insert: Insert): Promise<void> {
    const bytes = bytesOf(row);
    const fits = (group: Group | undefined, factor: number) =>
      group?.timeoutMs === timeoutMs &&
      group.more.length + 1 < factor * QUEUES.groupItems &&
      group.bytes + bytes <= factor * this.#maxBytes;
    const [next, last] = [this.#open[0], this.#open.at(-1)];
    const mayPass = !this.#lastOf.has(row.key) && fits(next, 2);
    const group = mayPass ? next : fits(last, 1) ? last : undefined;
    if (!group?.done) return this.#lead({ first: row, more: [], timeoutMs, bytes }, insert);
    group.more.push(row);
    group.bytes += bytes;
    this.#lastOf.set(row.key, group);
    return group.done;
  }

  #lead(group: Group, insert: Insert): Promise<void> {
    const close = () => {
      const at = this.#open.indexOf(group);
      if (at === -1) return;
      this.#open.splice(at, 1);
      for (const { key } of [group.first, ...group.more])
        if (this.#lastOf.get(key) === group) this.#lastOf.delete(key);
    };
    this.#open.push(group);
    this.#lastOf.set(group.first.key, group);
    group.done = insert(group.more, close).finally(close);
    return group.done;
  }
}
