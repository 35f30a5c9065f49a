/** What the events of one batch add to its write, beside the entity's record. */
import { textOf } from '../../errors/short-text.ts';
import type { Receipt, Reply } from '../executor/asks.ts';
import type { Refusal } from '../executor/execution.ts';
import type { Outgoing } from '../record/message.ts';
import { isOnce } from '../record/request-id.ts';
import type { InboxRowId, RefusedRow } from '../store/entity-store.ts';
import type { RefusedCall } from './refusals.ts';
import type { Parts } from './stored-entity.ts';

export class BatchParts implements Parts {
  readonly receipts: Receipt[] = [];
  readonly messages: Outgoing[] = [];
  /** The inbox rows that the batch has read. The write requires that they still exist. */
  readonly consumed: InboxRowId[] = [];
  /** The ids of the inbox rows that the write deletes. */
  readonly ran: number[] = [];
  /** The inbox rows that become dead letters. */
  readonly refused: RefusedRow[] = [];
  /**
   * The idempotency keys of the events that have run. The write deletes the dead letters that
   * earlier, refused events with these keys have left.
   */
  readonly ranOnce: string[] = [];
  readonly refusedCalls: RefusedCall[] = [];
  /** The dead letters to report once the write has succeeded. */
  readonly deadLetters: { readonly event: unknown; readonly refusal: Refusal }[] = [];
  /**
   * The hash of the input, if this batch creates the entity. It is stored with the record, to
   * recognise a repeated `create`.
   */
  inputPrint: string | null = null;
  /** Maps the row id of an entry in `refused` to its request id, if it has one. */
  #refusedIds: Map<number, string> | null = null;

  /**
   * Adds a receipt (a stored reply) that outlasts its call. Its expiry is set when it is stored.
   */
  addReceipt(id: string, hash: string | null, { bytes }: Reply): void {
    this.receipts.push({ id, print: hash, until: 0, answer: bytes });
  }

  refuseRow(row: number, id: string | null, at: number, { reason, cause }: Refusal): void {
    this.refused.push({ id: row, at, reason, error: textOf(cause ?? reason) });
    if (id === null) return;
    this.#refusedIds ??= new Map();
    this.#refusedIds.set(row, id);
  }

  /**
   * Records that an event has run. If this batch has refused earlier inbox rows with the same
   * idempotency key, they are deleted and do not become dead letters.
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
