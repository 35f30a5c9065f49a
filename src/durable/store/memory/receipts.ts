import { DURABLE } from '../../../limits/durable.ts';
import { SortedSet } from '../../../support/sorted-set.ts';
import { ITEM_PRINT, KEEP_RECEIPT_MS } from '../backlogs.ts';
import { compareStrings } from '../comparators.ts';
import type { StoredReceipt } from '../entity-store.ts';

class ReceiptRow {
  readonly entity: string;
  readonly born: number | null;
  readonly id: string;
  readonly print: string;
  readonly until: number;
  answer: Uint8Array;

  constructor(entity: string, { id, print, until, answer }: StoredReceipt, born: number | null) {
    this.entity = entity;
    this.born = born;
    this.id = id;
    this.print = print;
    this.until = until;
    this.answer = new Uint8Array(answer);
  }

  copy(): StoredReceipt {
    return { id: this.id, print: this.print, until: this.until, answer: this.answer.slice() };
  }
}

/**
 * The receipts (stored replies) of events with an idempotency key. In all methods, `entity` is the
 * kind and the key, joined by a NUL character.
 */
export class ReceiptTable {
  /** The receipts by entity, then by idempotency key. */
  readonly #entities = new Map<string, Map<string, ReceiptRow>>();
  readonly #byExpiry = new SortedSet<ReceiptRow>(
    (a, b) => a.until - b.until || compareStrings(a.entity, b.entity) || compareStrings(a.id, b.id),
  );

  get(entity: string): ReadonlyMap<string, ReceiptRow> | undefined {
    return this.#entities.get(entity);
  }

  set(entity: string, answer: StoredReceipt, born: number | null): void {
    const rows = this.#entities.get(entity) ?? new Map<string, ReceiptRow>();
    const replaced = rows.get(answer.id);
    if (replaced !== undefined) this.#byExpiry.delete(replaced);
    const row = new ReceiptRow(entity, answer, born);
    this.#entities.set(entity, rows.set(row.id, row));
    this.#byExpiry.add(row);
  }

  /**
   * Empties up to `limit` stored replies of a deleted entity, and returns their number. Their rows
   * stay, so that duplicate events are still recognised.
   *
   * A new entity may have reused the key, so `born` identifies the deleted one by its generation
   * id. Replies with that generation id, or with none, are emptied. If `born` is null, all of the
   * key's replies are emptied.
   */
  empty(entity: string, born: number | null, limit: number): number {
    let emptied = 0;
    for (const row of this.#entities.get(entity)?.values() ?? []) {
      if (emptied === limit) break;
      const isOwn = born === null || row.born === null || row.born === born;
      if (row.answer.length === 0 || !isOwn) continue;
      row.answer = new Uint8Array();
      emptied += 1;
    }
    return emptied;
  }

  /**
   * Removes or postpones (see `ITEM_PRINT`) the receipts that expired before the given time, and
   * returns their number. `firstRowAt` is the time of an entity's first inbox row.
   */
  clean(before: number, firstRowAt: (entity: string) => number): number {
    const ended = this.#byExpiry.shift(({ until }) => until < before, DURABLE.maxCleaned);
    for (const row of ended) {
      const { entity, id, print, until } = row;
      if (print.startsWith(ITEM_PRINT) && firstRowAt(entity) < until) {
        this.set(entity, { ...row, until: before + KEEP_RECEIPT_MS }, row.born);
        continue;
      }
      const rows = this.#entities.get(entity);
      rows?.delete(id);
      if (rows?.size === 0) this.#entities.delete(entity);
    }
    return ended.length;
  }
}
