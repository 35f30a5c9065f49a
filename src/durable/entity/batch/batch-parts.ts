/**
 * Collects the rows that one batch of events writes together with the entity's record, such as
 * stored replies, outgoing messages and dead letters.
 */

import { textOf } from '../../../errors/short-text.ts';
import type { Receipt, Reply } from '../../executor/asks.ts';
import type { Refusal } from '../../executor/refusal.ts';
import type { Outgoing } from '../../record/message.ts';
import type { StoredNote } from '../../record/notes.ts';
import { isOnce } from '../../record/request-id.ts';
import type { InboxRowId, RefusedRow } from '../../store/entity-store.ts';
import type { RefusedCall } from '../requests/refusal-cache.ts';
import type { Parts } from '../storage/stored-entity.ts';

export class BatchParts implements Parts {
  readonly receipts: Receipt[] = [];
  readonly messages: Outgoing[] = [];
  /**
   * All inbox rows that the batch has processed, whether they ran or were refused. The write fails
   * if one of them has been deleted since it was read, because the batch would store the result of
   * a message that is gone.
   */
  consumed: InboxRowId[] = [];
  /** Set if the processed rows come from the queue of the deferred events with this type. */
  queue: string | undefined;
  /** The ids of the processed inbox rows that the write deletes without leaving a dead letter. */
  ran: number[] = [];
  /** The inbox rows that become dead letters. */
  readonly refused: RefusedRow[] = [];
  /**
   * The idempotency keys of the events that have run. If an earlier event with one of these keys
   * was refused, the write deletes its dead letter.
   */
  readonly ranOnce: string[] = [];
  readonly refusedCalls: RefusedCall[] = [];
  /** The dead letters to report once the write has succeeded. */
  readonly deadLetters: { readonly event: unknown; readonly refusal: Refusal }[] = [];
  /**
   * The hash of the input, if this batch creates the entity. It is stored with the record, to
   * recognise a repeated `create`.
   */
  inputHash: string | null = null;
  /** The rows that delete the finished entity, if this batch replaces it by a new one. */
  removal: Parts | null = null;
  notes: readonly StoredNote[] | undefined;
  /**
   * The request id of each refused inbox row, by row id. When an event with the same id runs later
   * in the batch, `noteRun` uses this map to find the refused row and treat it as a duplicate.
   */
  #refusedIds: Map<number, string> | null = null;

  /**
   * Adds a receipt: a stored reply that is kept after the call has ended, so that a later duplicate
   * of the request is recognised. `until: 0` is a placeholder. `StoredEntity` computes the expiry
   * time when it writes the receipt.
   */
  addReceipt(id: string, hash: string | null, { bytes }: Reply): void {
    this.receipts.push({ id, print: hash, until: 0, answer: bytes });
  }

  /**
   * Removes these inbox rows from `consumed` and `ran`, so that the batch's write does not delete
   * them.
   */
  omitRows(rows: readonly InboxRowId[]): void {
    const ids = new Set(rows.map(({ id }) => id));
    this.consumed = this.consumed.filter(({ id }) => !ids.has(id));
    this.ran = this.ran.filter((id) => !ids.has(id));
  }

  refuseRow(row: number, id: string | null, at: number, { reason, cause }: Refusal): void {
    this.refused.push({ id: row, at, reason, error: textOf(cause ?? reason) });
    if (id === null) return;
    this.#refusedIds ??= new Map();
    this.#refusedIds.set(row, id);
  }

  /**
   * Records that the event with this request id has run. This batch may have refused an earlier
   * inbox row with the same idempotency key. That row then counts as a duplicate, so it is deleted
   * instead of becoming a dead letter.
   */
  noteRun(id: string): void {
    if (!isOnce(id)) return;
    this.ranOnce.push(id);
    for (const [row, refusedId] of this.#refusedIds ?? []) {
      const index = refusedId === id ? this.refused.findIndex((each) => each.id === row) : -1;
      if (index === -1) continue;
      this.refused.splice(index, 1);
      this.ran.push(row);
    }
  }
}
